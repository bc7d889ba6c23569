/** The fields `Depends` and `Recommends` of the Debian package. */
export const debianDependencies = {
  depends:
    'libc6 (>= 2.28), libstdc++6, libatomic1, nftables, iproute2, conntrack, iptables, wireguard-tools, wireguard-go, iputils-arping, util-linux, haproxy (>= 2.4), restic, rsync, xfsprogs, inotify-tools, openssh-client, ca-certificates',
  recommends: 'docker.io | docker-ce | moby-engine, chrony | systemd-timesyncd | time-daemon',
} as const;
