import { asSpecified, type KeyTable, refused, served, withoutEffect } from './key-facts.ts';

const updateKeys: KeyTable = {
  delay: served('how long a new replica must be ready'),
  failure_action: served('[`rollback`](#rollback); otherwise a failed update pauses'),
  max_failure_ratio: withoutEffect('a single replica that does not become ready stops an update'),
  monitor: served('how long a new replica must be ready'),
  order: asSpecified,
  parallelism: asSpecified,
};

const rollbackText = 'a rollback uses the settings of `update_config`';

/** The keys below `deploy`. */
export const deployKeys: KeyTable = {
  endpoint_mode: served('`vip`: one address, for the ports of `ports` and `expose`; `dnsrr`: the addresses of the replicas'),
  labels: served('annotations of the workload'),
  mode: served('`replicated`: Deployment; `global`: DaemonSet; `replicated-job`: Job; `global-job` is rejected'),
  placement: served('', {
    constraints: served('node affinity: `node.hostname`, `node.labels.NAME`, `node.platform`'),
    max_replicas_per_node: served('spread constraint'),
    preferences: served('soft spread constraints', { spread: served('over the values of `node.labels.NAME`') }),
  }),
  replicas: asSpecified,
  resources: served('', {
    limits: served('', {
      cpus: asSpecified,
      memory: asSpecified,
      pids: withoutEffect('the number of processes is not limited'),
    }),
    reservations: served('', {
      cpus: served('CPU request'),
      devices: served('GPUs: `nvidia.com/gpu` or `amd.com/gpu`, by `driver`', {
        capabilities: served('`[gpu]`'),
        count: served('required, because nodes have different numbers of GPUs'),
        device_ids: refused('device IDs; the scheduler chooses the devices'),
        driver: served('`nvidia` (default) or `amd`'),
        options: withoutEffect('driver options are not passed on'),
      }),
      generic_resources: refused('generic resources; request them in a Kubernetes manifest'),
      memory: served('memory request'),
    }),
  }),
  restart_policy: served('', {
    condition: served('`none` and `on-failure` can make it a Job, see above'),
    delay: withoutEffect('the restart backoff grows from 10 s to 5 min'),
    max_attempts: served('applies to Jobs'),
    window: withoutEffect('the restart backoff resets after 10 minutes of running'),
  }),
  rollback_config: served('', {
    delay: withoutEffect(rollbackText),
    failure_action: withoutEffect(rollbackText),
    max_failure_ratio: withoutEffect(rollbackText),
    monitor: withoutEffect(rollbackText),
    order: withoutEffect(rollbackText),
    parallelism: withoutEffect(rollbackText),
  }),
  update_config: served('', updateKeys),
};
