/** Timeouts for detecting and handling a lost node. */
export interface NodeLossSettings {
  /** From the end of a node's last session to `Ready=Unknown`. Default 2 s. */
  readonly nodeLossAfterMs: number;
  /** How long nodes have to report to a leader that is new or was stalled for a second. Default 4 s. */
  readonly newLeaderGraceMs: number;
  /** From `Ready=Unknown` to the start of replacements elsewhere. Default 1 s. */
  readonly replaceLostAfterMs: number;
  /** How long a lost pod may come back before it is deleted. Default 10 min. */
  readonly lostPodLifetimeMs: number;
}

export interface ControllerSettings extends NodeLossSettings {
  /** Finished pods kept in the whole cluster; the oldest beyond are deleted. Default 12,500, as Kubernetes. */
  readonly terminatedPodsMax: number;
  /** From the last occurrence of an event to its deletion. Default 1 h. */
  readonly eventLifetimeMs: number;
  /** The cluster's CA certificate in PEM format, which pods use to verify the API server. */
  readonly rootCaPem: string;
  /** First address of the service range: the cluster IP of the service `kubernetes`. */
  readonly kubernetesServiceIp: string;
  /** The range of the addresses of services. */
  readonly serviceCidr: string;
}

export const defaultTimings: Omit<ControllerSettings, 'rootCaPem' | 'kubernetesServiceIp' | 'serviceCidr'> = {
  nodeLossAfterMs: 2_000,
  newLeaderGraceMs: 4_000,
  replaceLostAfterMs: 1_000,
  lostPodLifetimeMs: 600_000,
  terminatedPodsMax: 12_500,
  eventLifetimeMs: 3_600_000,
};
