import { buildKeys } from './build-keys.ts';
import { deployKeys } from './deploy-keys.ts';
import { asSpecified, ignored, type KeyTable, supported, unsupported } from './key-support.ts';

const fileAttribute = supported('also applies to a [`file`](stack-secrets.md), as in Swarm');
const healthcheckKeys: KeyTable = {
  disable: asSpecified,
  interval: asSpecified,
  retries: asSpecified,
  start_interval: asSpecified,
  start_period: asSpecified,
  test: supported('command of the startup, readiness and liveness probes'),
  timeout: asSpecified,
};

const hookKeys: KeyTable = {
  command: asSpecified,
  environment: unsupported('a hook uses the environment variables of its service'),
  privileged: unsupported('a hook has the privileges of its service'),
  user: unsupported('a hook runs as the user of its service'),
  working_dir: unsupported('a hook runs in the working directory of its service; start the command with cd'),
};

const mountKeys: KeyTable = {
  type: supported('`volume`, `bind` or `tmpfs`'),
  source: asSpecified,
  target: asSpecified,
  read_only: asSpecified,
  consistency: ignored('mounts are always consistent'),
  bind: supported('', {
    create_host_path: supported('a missing directory is created, unless `false`'),
    propagation: supported('`rslave` and `rshared` as in Kubernetes'),
    recursive: ignored('submounts keep their own options'),
    selinux: ignored('SELinux labels of directories are not changed'),
  }),
  volume: supported('', {
    labels: ignored('the claims of anonymous volumes get no labels'),
    nocopy: supported('an empty volume is not filled with the files of the image'),
    subpath: asSpecified,
  }),
  tmpfs: supported('', {
    mode: asSpecified,
    size: asSpecified,
  }),
  image: unsupported('images as volumes'),
};

const contentKeys: KeyTable = {
  source: asSpecified,
  target: asSpecified,
  uid: fileAttribute,
  gid: fileAttribute,
  mode: fileAttribute,
};

const networkKeys: KeyTable = {
  aliases: asSpecified,
  driver_opts: ignored('a pod has one interface for all its networks'),
  gw_priority: ignored('a pod has one interface for all its networks'),
  interface_name: ignored('the interface is eth0'),
  ipv4_address: supported(
    '[reaches the service](stack-networking.md#static-addresses) from its stack; the pods have other addresses',
  ),
  ipv6_address: ignored('pods have no IPv6 address'),
  link_local_ips: ignored("pods get an address from their node's range"),
  mac_address: ignored('pods get a generated MAC address'),
  priority: ignored('a pod has one interface for all its networks'),
};

const portKeys: KeyTable = {
  app_protocol: supported('`appProtocol` of the port'),
  host_ip: supported('an IPv4 address: the port opens only there, on the node of the replica'),
  mode: supported('`ingress`: on every node; `host`: on the node of the replica'),
  name: ignored('ports are named after their numbers'),
  protocol: asSpecified,
  published: supported('for a range with a single `target`, the first port is used; 0 means any free port'),
  target: asSpecified,
};

/** Every key of a service. */
export const serviceKeys: KeyTable = {
  annotations: supported('annotations of the pods'),
  attach: ignored('read the output with `berth stack logs`'),
  blkio_config: ignored('block I/O is not limited or weighted'),
  build: supported(
    'the image is built on this machine at every deploy, unless `pull_policy` prefers an existing `image`',
    buildKeys,
  ),
  cap_add: asSpecified,
  cap_drop: asSpecified,
  cgroup: unsupported('the cgroup namespace option'),
  cgroup_parent: ignored('the node manages its own cgroup hierarchy'),
  command: asSpecified,
  configs: supported('', contentKeys),
  container_name: supported('an additional DNS name of the service'),
  cpu_count: unsupported('Windows only'),
  cpu_percent: unsupported('Windows only'),
  cpu_period: asSpecified,
  cpu_quota: asSpecified,
  cpu_rt_period: ignored('there is no real-time scheduling'),
  cpu_rt_runtime: ignored('there is no real-time scheduling'),
  cpu_shares: supported('CPU request, up to the limit; 1024 is one CPU'),
  cpus: asSpecified,
  cpuset: ignored('the node chooses the CPUs'),
  credential_spec: unsupported('Windows only'),
  depends_on: supported('[start order](stack-health.md#start-order) and [restarts](stack-health.md#restart-a-service)'),
  deploy: supported('', deployKeys),
  develop: ignored('used only by `docker compose watch`'),
  device_cgroup_rules: unsupported('device cgroup rules; list the devices in `devices`'),
  devices: supported('paths only; without the permission `w` a device is read-only'),
  dns: supported("at most three servers; with `network_mode: host`, two, after the cluster's"),
  dns_opt: asSpecified,
  dns_search: asSpecified,
  domainname: supported('the domain of a `hostname` without dots'),
  entrypoint: asSpecified,
  env_file: supported('', {
    format: asSpecified,
    path: asSpecified,
    required: asSpecified,
  }),
  environment: asSpecified,
  expose: asSpecified,
  extends: supported('', { file: asSpecified, service: asSpecified }),
  external_links: unsupported('external links; use the service name NAME.STACK'),
  extra_hosts: supported('a name for `host-gateway` applies to the whole stack'),
  gpus: unsupported('use `deploy.resources.reservations.devices` with `count`'),
  group_add: asSpecified,
  healthcheck: supported('', healthcheckKeys),
  hostname: supported('the host name of the pods, and an additional DNS name of the service'),
  image: asSpecified,
  init: asSpecified,
  ipc: supported('`host`, or `service:NAME` of the same pod'),
  isolation: unsupported('Windows only'),
  label_file: asSpecified,
  labels: supported('annotations of the pods'),
  links: asSpecified,
  logging: ignored('nodes keep 50 MiB of logs for each container'),
  mac_address: ignored('pods get a generated MAC address'),
  mem_limit: asSpecified,
  mem_reservation: supported('memory request'),
  mem_swappiness: ignored('containers with a limit do not swap'),
  memswap_limit: ignored('containers with a limit do not swap'),
  models: unsupported('language models'),
  network_mode: supported('`host`, `bridge`, `none` or `service:NAME`, which puts both into one pod'),
  networks: supported(
    'only services with a common network find and reach each other; aliases apply on all networks of the service',
    networkKeysByName(),
  ),
  oom_kill_disable: ignored('the OOM score depends on requests and limits'),
  oom_score_adj: ignored('the OOM score depends on requests and limits'),
  pid: supported('`host`, or `service:NAME` of the same pod'),
  pids_limit: ignored('the number of processes is not limited'),
  platform: supported('selects nodes with this CPU architecture'),
  ports: supported('a load balancer on every node', portKeys),
  post_start: supported('one `postStart` hook', hookKeys),
  pre_start: unsupported('make it a service, and wait with `service_completed_successfully`'),
  pre_stop: supported('one `preStop` hook', hookKeys),
  privileged: asSpecified,
  profiles: asSpecified,
  provider: unsupported('services that other programs provide'),
  pull_policy: supported('only a deploy pulls because of it; `daily`, `weekly` and `every_…` pull at every deploy'),
  pull_refresh_after: ignored('images are pulled according to `pull_policy`'),
  read_only: asSpecified,
  restart: supported('`no` and `on-failure` can [make it a Job](stacks.md#servers-and-scripts)'),
  runtime: unsupported('other container runtimes'),
  scale: asSpecified,
  secrets: supported('', contentKeys),
  security_opt: supported('`no-new-privileges`, `seccomp:unconfined`, `apparmor:unconfined`, `label`'),
  shm_size: asSpecified,
  stdin_open: asSpecified,
  stop_grace_period: asSpecified,
  stop_signal: asSpecified,
  storage_opt: ignored('container file systems have no size limit'),
  sysctls: supported('network sysctls only: `net.*`'),
  tmpfs: supported('the options `size`, `mode`, `uid`, `gid`, `nr_inodes`, `nr_blocks`, and flags such as `exec`'),
  tty: asSpecified,
  ulimits: asSpecified,
  use_api_socket: unsupported("access to the engine's socket; mount it with `volumes`"),
  user: asSpecified,
  userns_mode: ignored("containers use the node's user namespace, as with `host`"),
  uts: ignored('each pod has its own host name'),
  volumes: supported('', mountKeys),
  volumes_from: supported('services of the stack only'),
  working_dir: asSpecified,
};

/** The entries of `networks` have user-defined names, which `*` matches. */
function networkKeysByName(): KeyTable {
  return { '*': supported('', networkKeys) };
}
