import { asSpecified, ignored, type KeyTable, supported, unsupported } from './key-support.ts';

const updateKeys: KeyTable = {
  delay: supported('how long a new replica must be ready'),
  failure_action: supported(
    '[`rollback`](stack-updates.md#rollback), or `pause` and `continue`, which [keep a failed update](stack-releases.md#when-a-release-fails)',
  ),
  max_failure_ratio: ignored('a single replica that does not become ready stops an update'),
  monitor: supported('how long a new replica must be ready'),
  order: asSpecified,
  parallelism: asSpecified,
};

const rollbackText = 'a rollback uses the settings of `update_config`';

/** The keys below `deploy`. */
export const deployKeys: KeyTable = {
  endpoint_mode: supported(
    '`vip`: one address, for the ports of `ports` and `expose`; `dnsrr`: the addresses of the replicas',
  ),
  labels: supported('annotations of the workload'),
  mode: supported('`replicated`: Deployment; `global`: DaemonSet; `replicated-job`: Job; `global-job` is rejected'),
  placement: supported('', {
    constraints: supported('node affinity: `node.hostname`, `node.labels.NAME`, `node.platform`'),
    max_replicas_per_node: supported('spread constraint'),
    preferences: supported('soft spread constraints', { spread: supported('over the values of `node.labels.NAME`') }),
  }),
  replicas: asSpecified,
  resources: supported('', {
    limits: supported('', {
      cpus: asSpecified,
      memory: asSpecified,
      pids: ignored('the number of processes is not limited'),
    }),
    reservations: supported('', {
      cpus: supported('CPU request'),
      devices: supported('GPUs: `nvidia.com/gpu` or `amd.com/gpu`, by `driver`', {
        capabilities: supported('`gpu`; for NVIDIA, others such as `video` become `NVIDIA_DRIVER_CAPABILITIES`'),
        count: supported('required, because nodes have different numbers of GPUs'),
        device_ids: unsupported('device IDs; the scheduler chooses the devices'),
        driver: supported('`nvidia` (default) or `amd`'),
        options: ignored('driver options are not passed on'),
      }),
      generic_resources: unsupported('generic resources; request them in a Kubernetes manifest'),
      memory: supported('memory request'),
    }),
  }),
  restart_policy: supported('', {
    condition: supported('`none` and `on-failure` can [make it a Job](stacks.md#servers-and-scripts)'),
    delay: ignored('the delay before a restart grows from 100 ms to 1 min'),
    max_attempts: supported('applies to Jobs'),
    window: ignored('the delay before a restart is reset after a run of 10 s'),
  }),
  rollback_config: supported('', {
    delay: ignored(rollbackText),
    failure_action: ignored(rollbackText),
    max_failure_ratio: ignored(rollbackText),
    monitor: ignored(rollbackText),
    order: ignored(rollbackText),
    parallelism: ignored(rollbackText),
  }),
  update_config: supported('', updateKeys),
};
