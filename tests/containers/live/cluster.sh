# Starts a Kubernetes cluster with one node, and points kubectl at it. kubernetes.sh sources this file after it has entered the
# test's private Linux namespaces. common.sh defines `needs` (requires programs), `serve` (starts a server in the background) and
# `await` (repeats a command until it succeeds). It also sets $live to this folder. ../apart.sh sets $GROUP, the test's cgroup.
needs kube-apiserver kube-controller-manager kube-scheduler kubelet kubectl containerd ctr runc etcd dnsmasq openssl /usr/lib/cni/bridge
state=/run/kubernetes node=10.76.0.1
mkdir -p $state/{cni,names}

# The kubelet and the network plugins write to fixed paths.
mount -t tmpfs none /var/lib
mount -t tmpfs none /var/log
mount --make-rshared /
# The kubelet requires these sysctl values, but setting them would affect the whole machine. So write each value to a file, and
# bind-mount the file over its entry in /proc/sys. The real values stay unchanged.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1; do
  echo "${setting#*=}" >"$state/${setting#*/}"
  mount --bind "$state/${setting#*/}" "/proc/sys/${setting%=*}"
done
for groups in $(findmnt -rnt cgroup,cgroup2 -o TARGET); do mkdir -p "$groups/$GROUP"; done
hostname node1
ip link add node0 type bridge
ip address add $node/24 dev node0
ip link set node0 up

cat >$state/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/lab/pause:latest"
# Without CAP_SYS_RESOURCE, runc cannot lower the oom_score_adj of a container.
restrict_oom_score_adj = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$state/cni" }
END
cat >$state/cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "bridge", "isDefaultGateway": true,
  "ipam": { "type": "host-local", "subnet": "10.88.0.0/24" } }] }
END
serve containerd --config $state/containerd.toml

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >$state/tokens
openssl genrsa -out $state/accounts.key 2048 2>/dev/null
export KUBECONFIG=$state/admin.yaml KUBECACHEDIR=$state/cache
cat >$KUBECONFIG <<END
apiVersion: v1
kind: Config
current-context: lab
contexts: [{ name: lab, context: { cluster: lab, user: lab } }]
clusters: [{ name: lab, cluster: { server: "https://$node:6443", certificate-authority: $state/apiserver.crt } }]
users: [{ name: lab, user: { token: "$token" } }]
END
serve etcd --data-dir $state/etcd
serve kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node --service-cluster-ip-range=10.96.0.0/16 \
  --cert-dir=$state --token-auth-file=$state/tokens --authorization-mode=RBAC --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=https://kubernetes.default.svc --service-account-{signing-key,key}-file=$state/accounts.key

await ctr version
load() { "$live/../image.sh" "$@" | ctr --namespace k8s.io images import - >/dev/null; }
load lab/pause '["bash", "-c", "trap exit TERM; sleep infinity & wait"]' bash sleep
load lab/etcd '["etcd"]' etcd
# This image has only the programs that docs/reference/containers.md asks for.
load lab/tools '["sh"]' nft sh bash grep sed sleep timeout
# Add a second tag, because Kubernetes always pulls an image with the tag `latest`, even if the image is already present.
for image in docker.io/lab/{etcd,tools}; do ctr --namespace k8s.io images tag "$image:latest" "$image:1" >/dev/null; done

await kubectl get --raw /readyz
serve kube-controller-manager --kubeconfig=$KUBECONFIG --leader-elect=false --secure-port=0 --root-ca-file=$state/apiserver.crt \
  --flex-volume-plugin-dir=$state/plugins
serve kube-scheduler --kubeconfig=$KUBECONFIG --leader-elect=false --secure-port=0
cat >$state/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupRoot: /$GROUP
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
clusterDNS: [$node]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: $state/plugins
END
serve kubelet --kubeconfig=$KUBECONFIG --config=$state/kubelet.yaml --node-ip=$node

# There is no image of CoreDNS here. So dnsmasq resolves the names of pods, from host files that are updated whenever the cluster's
# pods change.
serve dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root --no-resolv --no-hosts --local=/#/ --hostsdir=$state/names
dnsmasq=$!
names() {
  kubectl get pods --watch -o jsonpath='{.spec.hostname}.{.spec.subdomain} {.status.podIP}{"\n"}' |
    while read -r name address; do
      [ -n "$address" ] || continue
      echo "$address $name.default.svc.cluster.local" >"$state/names/$name"
      kill -HUP $dnsmasq
    done
}
names >names.log 2>&1 &

# This cluster has no dynamic provisioner, so create the volumes in advance.
for volume in 0 1 2; do
  kubectl create -f - >/dev/null <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk-$volume }
spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], hostPath: { path: /var/lib/disk-$volume, type: DirectoryOrCreate } }
END
done
await kubectl wait --for=condition=Ready node/node1 --timeout=10s
await kubectl get serviceaccount default
