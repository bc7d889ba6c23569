import { asSpecified, type KeyTable, refused, served, withoutEffect } from './key-facts.ts';

const updateKeys: KeyTable = {
  delay: served('a new copy has to be ready for so long'),
  failure_action: served('[`rollback`](#rollback); otherwise a failed update stops where it is'),
  max_failure_ratio: withoutEffect('one copy that does not get ready stops an update'),
  monitor: served('a new copy has to be ready for so long'),
  order: asSpecified,
  parallelism: asSpecified,
};

const rollbackText = 'an undone update goes the way of `update_config`';

/** The keys below `deploy`. */
export const deployKeys: KeyTable = {
  endpoint_mode: served('`vip`: one address, for the ports of `ports` and `expose`; `dnsrr`: those of the copies'),
  labels: served('annotations of the workload'),
  mode: served('`replicated`: Deployment; `global`: DaemonSet; `replicated-job`: Job; `global-job` is refused'),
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
      cpus: served('request of CPU'),
      devices: served('GPUs: `nvidia.com/gpu` or `amd.com/gpu`, by `driver`', {
        capabilities: served('`[gpu]`'),
        count: served('needed: nodes differ in how many they have'),
        device_ids: refused('the scheduler chooses the devices'),
        driver: served('`nvidia`, unless said, or `amd`'),
        options: withoutEffect('drivers get no options'),
      }),
      generic_resources: refused('resources of your own: request them in a Kubernetes manifest'),
      memory: served('request of memory'),
    }),
  }),
  restart_policy: served('', {
    condition: served('`none` and `on-failure` can make it a Job, see above'),
    delay: withoutEffect('waits grow from 10 s to 5 min'),
    max_attempts: served('counts for Jobs'),
    window: withoutEffect('10 minutes of running forgive every restart'),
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
