#!/bin/bash
# A real Kubernetes, as process 1 of isolate.sh: kubernetes.sh hub DIR IMAGES NODES DNS_CACHE_SECONDS
# The hub has a bridge, the control plane and CoreDNS. Each node has namespaces of its own inside, with containerd, a
# kubelet and kube-proxy. Limits of memory and CPU are not enforced. The file DIR/ready appears when pods can start.
set -eu
self=$(realpath "$0") verb=$1 dir=$2 images=$3
hub=10.77.0.1

wait_for() { for _ in $(seq 1200); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done; echo "gave up: $*" >&2; exit 1; }
start() { local log=$1; shift; "$@" >"$dir/logs/$log.log" 2>&1 & }

case $verb in
hub)
  nodes=$4 cache=
  [ "$5" = 0 ] || cache="cache $5"
  mkdir logs pki
  echo "nameserver $hub" >resolv.conf
  mount --bind resolv.conf /etc/resolv.conf
  ip link set lo up
  ip link add hub type bridge
  ip addr add $hub/24 dev hub
  ip link set hub up
  echo 1 >/proc/sys/net/ipv4/ip_forward

  openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=lab -keyout pki/key.pem -out pki/cert.pem \
    -addext "subjectAltName=IP:$hub,IP:10.96.0.1,DNS:kubernetes.default.svc" 2>/dev/null
  # Everything shares one token, which is safe only because nothing else can reach these namespaces.
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" >pki/tokens.csv
  export KUBECONFIG=$dir/kubeconfig
  cat >kubeconfig <<END
{ "apiVersion": "v1", "kind": "Config", "current-context": "lab",
  "clusters": [{ "name": "lab", "cluster": { "server": "https://$hub:6443", "certificate-authority": "$dir/pki/cert.pem" } }],
  "users": [{ "name": "lab", "user": { "token": "$token" } }],
  "contexts": [{ "name": "lab", "context": { "cluster": "lab", "user": "lab" } }] }
END
  chmod 600 kubeconfig

  start store etcd --data-dir store --unsafe-no-fsync
  start apiserver kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$hub --bind-address=$hub \
    --tls-cert-file=pki/cert.pem --tls-private-key-file=pki/key.pem --token-auth-file=pki/tokens.csv \
    --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=lab \
    --service-account-key-file=pki/key.pem --service-account-signing-key-file=pki/key.pem \
    --kubelet-preferred-address-types=InternalIP

  for n in $(seq "$nodes"); do
    unshare --net --mount --uts --pid --fork --mount-proc --kill-child bash "$self" node "$dir" "$images" "$n" >"logs/node$n.log" 2>&1 &
    pid=$!
    wait_for test -e "node$n/waits"
    echo $pid >"node$n/pid"
    ip link add "node$n" type veth peer name eth0 netns $pid
    ip link set "node$n" master hub up
    ip route add "10.78.$n.0/24" via "10.77.0.1$n"
  done

  wait_for kubectl get --raw /readyz
  start controllers kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
    --service-account-private-key-file=pki/key.pem --root-ca-file=pki/cert.pem --pvclaimbinder-sync-period=2s \
    --flex-volume-plugin-dir="$dir/flex"
  start scheduler kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
  cat >Corefile <<END
.:53 {
  bind $hub
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $dir/kubeconfig
    ttl 30
  }
  $cache
}
END
  start dns coredns -conf Corefile

  # No provisioner: a stock of local volumes, each used once. The ReadWriteMany ones are on every node.
  { echo '{ "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
      "volumeBindingMode": "WaitForFirstConsumer",
      "metadata": { "name": "local", "annotations": { "storageclass.kubernetes.io/is-default-class": "true" } } }'
    for n in $(seq "$nodes"); do for v in $(seq 30); do
      mkdir -p "volumes/$n-$v"
      cat <<END
{ "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": "$n-$v" },
  "spec": { "storageClassName": "local", "capacity": { "storage": "10Gi" }, "accessModes": ["ReadWriteOnce"],
    "local": { "path": "$dir/volumes/$n-$v" },
    "nodeAffinity": { "required": { "nodeSelectorTerms": [{ "matchExpressions":
      [{ "key": "kubernetes.io/hostname", "operator": "In", "values": ["node$n"] }] }] } } } }
END
    done; done
    for v in $(seq 9); do
      mkdir -p "volumes/shared-$v"
      cat <<END
{ "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": "shared-$v" },
  "spec": { "storageClassName": "local", "capacity": { "storage": "100Gi" }, "accessModes": ["ReadWriteMany"],
    "local": { "path": "$dir/volumes/shared-$v" },
    "nodeAffinity": { "required": { "nodeSelectorTerms": [{ "matchExpressions":
      [{ "key": "kubernetes.io/hostname", "operator": "Exists" }] }] } } } }
END
    done; } | kubectl create -f - >/dev/null
  for n in $(seq "$nodes"); do wait_for kubectl wait --for=condition=Ready "node/node$n" --timeout=1s; done
  wait_for kubectl get serviceaccount default
  touch ready
  wait
  ;;

node)
  n=$4 home=$dir/node$4
  mkdir -p "$home"/{net.d,lib,log}
  cd "$home"
  hostname "node$n"
  cni=$(dirname "$(dpkg -L containernetworking-plugins | grep '/ptp$')")
  touch waits
  wait_for ip link show eth0
  ip link set lo up
  ip addr add "10.77.0.1$n/24" dev eth0
  ip link set eth0 up
  ip route add default via $hub # the hub itself has no route out
  echo 1 >/proc/sys/net/ipv4/ip_forward

  # What the programs write at fixed paths stays in this node's folder.
  mount -t tmpfs none /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount -t sysfs none /sys
  mount -t cgroup2 none /sys/fs/cgroup
  # The kubelet sets these for the whole machine, unless it reads its values there: it gets files of its own.
  for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=/run/$(basename "${pair%=*}")
    echo "${pair#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${pair%=*}"
  done
  mount --make-rshared /

  cat >net.d/10-lab.conflist <<END
{ "cniVersion": "1.0.0", "name": "lab", "plugins": [{ "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "10.78.$n.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "$cni"
    conf_dir = "$home/net.d"
END
  start "containerd$n" containerd --config containerd.toml
  wait_for ctr version
  for image in "$images"/*.tar; do ctr -n k8s.io images import "$image"; done

  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$hub]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
makeIPTablesUtilChains: false
volumePluginDir: $home/flex
evictionHard: { nodefs.available: 1% }
imageGCHighThresholdPercent: 100
END
  # The zeros keep kube-proxy from setting conntrack values for the whole machine.
  cat >proxy.yaml <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
oomScoreAdj: 0
clientConnection: { kubeconfig: $dir/kubeconfig }
conntrack: { maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s }
END
  wait_for kubectl get --raw /readyz
  start "kubelet$n" kubelet --config kubelet.yaml --kubeconfig "$dir/kubeconfig" --node-ip "10.77.0.1$n" \
    --node-labels "topology.kubernetes.io/zone=zone$n"
  start "proxy$n" kube-proxy --config proxy.yaml
  wait
  ;;
esac
