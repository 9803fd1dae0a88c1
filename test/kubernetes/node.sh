#!/usr/bin/env bash
# Usage: node.sh NUMBER CNI_FOLDER PAUSE_PROGRAM
# The first process of a node. node.py starts it in the node's folder, in new namespaces and control groups.
set -euo pipefail
number=$1
cni=$2
pause=$3
[ $$ = 1 ] || { echo "this script changes mounts and the network; run it with make test-kubernetes" >&2; exit 2; }

# The node sees only its own control groups.
isolate_control_groups() {
  local mounts path type options
  mounts=$(awk '$3 ~ /^cgroup/ && $2 ~ "^/sys/fs/cgroup/" { print $2, $3, $4 }' /proc/mounts)
  umount -R /sys
  mount -t sysfs sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r path type options; do
    mkdir "$path"
    mount -t "$type" -o "$options" cgroup "$path"
    # Hierarchies such as cpu,cpuacct also go by the name of each controller.
    if [[ $path == *,* ]]; then
      for name in $(basename "$path" | tr , ' '); do ln -s "$path" "/sys/fs/cgroup/$name"; done
    fi
  done <<<"$mounts"
}

# Only the settings of the node's network stay writable. The kubelet reads private copies of those that it insists on.
protect_machine() {
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  mount -o remount,bind,ro /sys
  local setting copy
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    copy=sysctl/$(basename "${setting%=*}")
    echo "${setting#*=}" >"$copy"
    mount --bind "$copy" "/proc/sys/${setting%=*}"
  done
  mount --bind /dev/null /dev/kmsg
  mount -t tmpfs tmpfs /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount --make-rshared /
}

connect() {
  read -r _ # node.py has plugged in eth0
  ip link set lo up
  ip link set eth0 up
  ip addr add "10.200.0.$number/24" dev eth0
  ip route add default via 10.200.0.254
  for other in 1 2 3; do
    [ $other = "$number" ] || ip route add 10.244.$other.0/24 via 10.200.0.$other
  done
  sysctl -qw net.ipv4.ip_forward=1
}

write_settings() {
  cat >cni/lab.conflist <<END
{"cniVersion": "1.0.0", "name": "lab", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.244.$number.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}
]}
END
  cat >containerd.toml <<END
version = 2
[plugins."io.containerd.internal.v1.opt"]
  path = "$PWD/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "lab/pause:1"
  restrict_oom_score_adj = true # the OOM killer must not prefer the machine's other processes to pods
  disable_apparmor = true
  cni = {bin_dir = "$cni", conf_dir = "$PWD/cni"}
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}} # only the test's network reaches it
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
# The memory and the disk are the machine's, so their use says nothing about this node.
evictionHard: {memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%"}
imageGCHighThresholdPercent: 100
clusterDNS: [10.200.0.254]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: $PWD/flex
END
}

mkdir -p lib log cni sysctl
hostname "node$number"
isolate_control_groups
protect_machine
connect
write_settings

for disk in disks/*.img; do
  [ ! -e "$disk" ] || mount -o loop "$disk" "${disk%.img}"
done
containerd --config containerd.toml &
for _ in $(seq 120); do
  ctr version >/dev/null && break
  sleep 1
done
for image in images/*.tar; do
  ctr --namespace k8s.io images import "$image"
done
kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.200.0.$number" --housekeeping-interval 30s &
# The zeros keep kube-proxy from changing settings of the whole machine.
kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 \
  --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 &
exec "$pause"
