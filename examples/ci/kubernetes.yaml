# A nightly run on Kubernetes 1.33 or newer: four pods each run a part (a shard) of the cases of schism.yaml. A fifth pod merges
# their runs.
# 1. Replace `schism:latest` with an image that contains schism. `.ci/packages` makes such an image.
# 2. Run this each night. The seed must be new each time, because it also names the folder of the night's shards.
#      kubectl delete --ignore-not-found --cascade=foreground job/schism-shards job/schism-merge configmap/schism-config
#      kubectl create configmap schism-config --from-file=schism.yaml --from-literal=seed="$(date +%s)"
#      kubectl apply -f kubernetes.yaml
# The merged runs and their index.html end up in the folder `runs` of the volume. You can then delete the folder `night-SEED`.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: schism-runs
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 20Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: schism-shards
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  # A shard is tried again if the infrastructure failed (exit code 4) or a signal ended it (137, 143). A violation is a valid
  # result. An evicted pod is replaced without counting as a try.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
      - action: FailIndex
        onExitCodes:
          operator: NotIn
          values: [4, 137, 143]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: schism
          image: schism:latest
          env:
            # The same number as `completions` above. Kubernetes tells a pod its index, but not the total.
            - name: SHARD_TOTAL
              value: "4"
            - name: SEED
              valueFrom:
                configMapKeyRef: { name: schism-config, key: seed }
          workingDir: /volume
          command:
            - sh
            - -c
            - |
              folder="night-$SEED/shard-$JOB_COMPLETION_INDEX"
              schism run /config/schism.yaml --runs "$folder" --shard auto --seed "$SEED"
              code=$?
              mkdir -p "$folder"
              case $code in 4 | 137 | 143) ;; *) echo $code >"$folder/ended" ;; esac
              exit $code
          volumeMounts:
            - name: runs
              mountPath: /volume
            - name: config
              mountPath: /config
      volumes:
        - name: runs
          persistentVolumeClaim:
            claimName: schism-runs
        - name: config
          configMap:
            name: schism-config
---
apiVersion: batch/v1
kind: Job
metadata:
  name: schism-merge
spec:
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
  # If all three tries of a shard end without a result, the shard's file `ended` never appears. This job then waits until its deadline
  # and merges nothing.
  activeDeadlineSeconds: 43200
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: schism
          image: schism:latest
          env:
            - name: SHARD_TOTAL
              value: "4"
            - name: SEED
              valueFrom:
                configMapKeyRef: { name: schism-config, key: seed }
          workingDir: /volume
          command:
            - sh
            - -c
            - |
              until [ "$(ls "night-$SEED"/shard-*/ended 2>/dev/null | wc -l)" -eq "$SHARD_TOTAL" ]; do sleep 5; done
              schism merge "night-$SEED"/shard-*
          volumeMounts:
            - name: runs
              mountPath: /volume
      volumes:
        - name: runs
          persistentVolumeClaim:
            claimName: schism-runs
