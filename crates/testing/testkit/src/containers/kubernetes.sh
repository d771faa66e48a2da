# kubernetes.sh COMMAND...
# Starts a Kubernetes of one node, with the image IMAGE of the bridge, and runs COMMAND beside it.
# There is no kube-proxy. The node has the address of the Service `kubernetes`, and of all names below example.com.
. "$(dirname "$0")/common.sh"
node=10.96.0.1

hostname node
ip link add cni0 type bridge
ip address add $node/16 dev cni0
ip link set cni0 up
ip route add default dev cni0
# Lets a test forward a port of the node to 127.0.0.1, whose servers accept only local clients. The setting and the rule
# belong to this network namespace.
iptables -t nat -A INPUT -i cni0 -d 127.0.0.1 -j SNAT --to-source 127.0.0.1
echo 1 >/proc/sys/net/ipv4/conf/cni0/route_localnet
mount --make-rshared /
dnsmasq --keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --user=root --local=/#/ \
    --address=/example.com/$node >dns.log 2>&1 &

# The control plane.
key=(-x509 -newkey rsa:2048 -nodes -days 2)
openssl req "${key[@]}" -keyout ca.key -out ca.crt -subj /CN=ca 2>openssl.log
openssl req "${key[@]}" -keyout node.key -out node.crt -subj /CN=node -CA ca.crt -CAkey ca.key \
    -addext "subjectAltName=IP:$node" -addext basicConstraints=CA:FALSE 2>openssl.log
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" >tokens
export KUBECONFIG=$WORK/kubeconfig
(
    umask 077
    cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
users: [{ name: admin, user: { token: "$token" } }]
clusters: [{ name: test, cluster: { server: "https://$node", certificate-authority: ca.crt } }]
END
)
etcd --data-dir /run/etcd >etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $node --secure-port 443 \
    --tls-cert-file node.crt --tls-private-key-file node.key --token-auth-file tokens --authorization-mode RBAC \
    --service-account-key-file node.crt --service-account-signing-key-file node.key --service-account-issuer https://node \
    --service-cluster-ip-range 10.96.0.0/24 --endpoint-reconciler-type none \
    --kubelet-preferred-address-types InternalIP >api.log 2>&1 &

# The container runtime, and its images.
mkdir network
cat >network/10.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "cni0", "ipam": {
  "type": "host-local", "ranges": [[{ "subnet": "10.96.0.0/16", "rangeStart": "10.96.1.1", "gateway": "$node" }]] } }] }
END
cat >containerd.toml <<END
version = 2
root = "$WORK/containerd"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "$engines/usr/lib/cni", conf_dir = "$WORK/network" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
END
containerd --config containerd.toml >containerd.log 2>&1 &
await ctr version
# load NAME DOCKERFILE FOLDER
load() {
    local podman=(podman --storage-driver=vfs --root "$WORK/podman" --runroot /run/podman --cgroup-manager=cgroupfs)
    "${podman[@]}" build --quiet --format=docker --layers=false --tag "$1" --file "$2" "$3" >/dev/null
    "${podman[@]}" save --quiet "$1" | ctr --namespace k8s.io images import - >/dev/null
}
load "docker.io/library/$IMAGE" "$WORK/Dockerfile" image
install -D "$(command -v busybox)" pause/busybox
printf 'FROM scratch\nCOPY busybox /\nENTRYPOINT ["/busybox", "sleep", "86400"]\n' >pause/Dockerfile
load localhost/pause:1 "$WORK/pause/Dockerfile" pause

await kubectl get --raw /readyz
kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file ca.crt \
    --service-account-private-key-file node.key >controllers.log 2>&1 &
kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 >scheduler.log 2>&1 &
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupsPerQOS: false
enforceNodeAllocatable: []
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
makeIPTablesUtilChains: false
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 1Mi }
clusterDNS: [$node]
clusterDomain: cluster.local
resolvConf: ""
# By default, a changed ConfigMap needs a minute to reach a pod.
syncFrequency: 3s
END
kubelet --config kubelet.yaml --kubeconfig kubeconfig --root-dir "$WORK/kubelet" --node-ip $node >kubelet.log 2>&1 &

# Kubernetes gives `local` volumes to the group of the pod, as it does with the disks of a cloud.
for number in 0 1 2; do
    mkdir -p volumes/$number
    kubectl create --filename - >/dev/null <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$number }
spec:
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOnce]
  local: { path: "$WORK/volumes/$number" }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } }
END
done
await kubectl wait --for=condition=Ready node/node --timeout=1s
await kubectl get serviceaccount default
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted >/dev/null

# While it waits, the shell also collects the processes that have lost their parent.
"$@" &
wait $! || {
    kubectl get pods
    kubectl get events | tail -n 20
    kubectl logs --selector app.kubernetes.io/name=mqtt-bridge --prefix --tail 60
    exit 1
}
