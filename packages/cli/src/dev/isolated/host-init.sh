#!/bin/bash
# Init process of an isolated host, in its own network, mount, PID, UTS and IPC namespaces. A SIGKILL to it kills all
# processes on the host, and all mounts disappear with the mount namespace.
#   host-init.sh NAME RUN_DIR DATA_DIR ENGINE(yes|no) CGROUP
# RUN_DIR is the host's runtime directory as seen from outside (/run/host inside); DATA_DIR is its disk.
set -eu
name=$1 run=$2 data=$3 engine=$4 cgroup=$5

mount -n --make-rprivate /
mount -n -t proc proc /proc
hostname "$name"

# A sysfs of this network namespace that keeps the cgroup mounts of the machine.
mkdir -p "$run/cgroup"
mount -n --rbind /sys/fs/cgroup "$run/cgroup"
mount -n -t sysfs sysfs /sys
mount -n --rbind "$run/cgroup" /sys/fs/cgroup
umount -n -l "$run/cgroup"

mount -n --bind "$data/hosts" /etc/hosts
[ ! -e /etc/resolv.conf ] || mount -n --bind "$data/resolv.conf" /etc/resolv.conf
[ ! -d /etc/docker ] || mount -n --bind "$data/etc-docker" /etc/docker

# Container logs of an agent that is started with the default directory stay on this host.
mkdir -p "$data/var-log"
[ ! -d /var/log ] || mount -n --bind "$data/var-log" /var/log

# Put /var/lib on the host's disk: CSI drivers keep sockets and data there, at paths fixed by their manifests. The
# machine's entries stay visible, because this disk, the cluster's directory or Berth itself may be among them.
lib=$run/lib
mkdir -p "$data/var-lib/kubelet" "$lib"
mount -n --bind "$data/var-lib" "$lib"
shopt -s dotglob nullglob
for entry in /var/lib/*; do
  own=$lib/${entry##*/}
  if [ -L "$entry" ]; then
    [ -e "$own" ] || [ -L "$own" ] || cp -P "$entry" "$own"
    continue
  fi
  # A directory that the host has written to is not hidden by a later machine entry with the same name.
  filled=("$own"/*)
  [ "$entry" != /var/lib/kubelet ] && [ ${#filled[@]} = 0 ] || continue
  # Another cluster may remove its disks concurrently.
  { [ -e "$own" ] || if [ -d "$entry" ]; then mkdir "$own"; else : >"$own"; fi; } && mount -n --rbind "$entry" "$own" || [ ! -e "$entry" ]
done
mount -n --move "$lib" /var/lib

# An empty /run, as after a boot. Stale PID files would look alive, because small PIDs are reused.
mkdir -p "$run/root"
mount -n -t tmpfs tmpfs "$run/root"
mkdir -p "$run/root/host"
mount -n --bind "$run" "$run/root/host"
mount -n --move "$run/root" /run

# Shared mounts, as under systemd, so that container mounts propagate to the host. These are new peer groups.
mount -n --make-rshared /

if [ "$engine" = yes ]; then
  dockerd --host unix:///run/host/docker.sock --data-root "$data/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --cgroup-parent "$cgroup/pods" --label "berth.dev/cgroup-parent=$cgroup/pods" \
    --log-level warn >>/run/host/dockerd.log 2>&1 &
fi
touch /run/host/booted

# Reap orphaned processes. The host keeps running if its engine exits.
trap 'exit 0' TERM
while :; do
  sleep infinity &
  wait -n || true
done
