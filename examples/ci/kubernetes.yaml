# A nightly run on Kubernetes 1.33 or newer: four pods each run a part (a shard) of the cases of schism.yaml. A fifth pod merges
# their runs.
# 1. Replace `schism:latest` with an image that contains schism. `.ci/packages` makes such an image.
# 2. Make your schism.yaml available to the pods:
#      kubectl create configmap schism-config --from-file=schism.yaml
# 3. Run `kubectl create -f kubernetes.yaml`. The merged runs and their index.html end up in the folder `runs` of the volume.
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
  # Exit code 4 means that the infrastructure failed. Only this code leads to a retry: a violation is a valid result.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes:
          operator: NotIn
          values: [4]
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
            # All shards must use the same seed. Change the seed every night.
            - name: SEED
              value: "1"
          workingDir: /volume
          command:
            - sh
            - -c
            - |
              schism run /config/schism.yaml --runs "shard-$JOB_COMPLETION_INDEX" --shard auto --seed "$SEED"
              code=$?
              mkdir -p "shard-$JOB_COMPLETION_INDEX"
              [ $code -eq 4 ] || echo $code >"shard-$JOB_COMPLETION_INDEX/ended"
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
  # If all three tries of a shard exit with code 4, the shard's file `ended` never appears. This job then waits until its deadline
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
          workingDir: /volume
          command:
            - sh
            - -c
            - |
              until [ "$(ls shard-*/ended 2>/dev/null | wc -l)" -eq "$SHARD_TOTAL" ]; do sleep 5; done
              schism merge shard-*
          volumeMounts:
            - name: runs
              mountPath: /volume
      volumes:
        - name: runs
          persistentVolumeClaim:
            claimName: schism-runs
