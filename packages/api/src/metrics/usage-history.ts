/** The root of the endpoints that serve the last hour of usage. */
export const usageHistoryPath = '/berth/v1/usage';

/** Servers exchange these columns by position, so add new ones at the end. */
export const usageColumns = [
  'cpuCores',
  'memoryBytes',
  'receiveBytesPerSecond',
  'transmitBytesPerSecond',
  'volumeUsedBytes',
  'volumeCapacityBytes',
  'cpuRequestCores',
  'cpuLimitCores',
  'memoryRequestBytes',
  'memoryLimitBytes',
  'cpuAllocatableCores',
  'memoryAllocatableBytes',
  'restarts',
  'pods',
  'unmeasuredPods',
  'unmeasuredNodes',
  'rolloutAgeSeconds',
] as const;
export type UsageColumn = (typeof usageColumns)[number];

export const trafficColumns = ['requestsPerSecond', 'errorsPerSecond', 'responseSeconds'] as const;
export type TrafficColumn = (typeof trafficColumns)[number];

/** One value for each step, the oldest first. Null is a gap. A column without any value is left out. */
export type HistoryColumns<Column extends string> = Readonly<Partial<Record<Column, readonly (number | null)[]>>>;

export interface HistoryFrame {
  /** The times of the first and the last value, by the server's clock. */
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
  /** The values come from a model, not from containers. */
  readonly isSimulated: boolean;
  /** The latest rollouts of the workloads that the response covers, the oldest first. */
  readonly rollouts: readonly RolloutMark[];
}

export interface RolloutMark {
  readonly atMs: number;
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

export interface UsageHistoryResponse extends HistoryFrame {
  readonly series: HistoryColumns<UsageColumn>;
}

interface RouteHistory {
  readonly kind: string;
  readonly name: string;
  /** Empty for the responses that the proxy made without a Service. */
  readonly service: string;
  readonly series: HistoryColumns<TrafficColumn>;
}

export interface RouteHistoryResponse extends HistoryFrame {
  /** The busiest first. */
  readonly routes: readonly RouteHistory[];
}

export interface RevisionHistoryResponse extends HistoryFrame {
  /** The requested ReplicaSets, in that order. They have values for the time in which their Deployment had a canary. */
  readonly revisions: readonly { readonly name: string; readonly series: HistoryColumns<TrafficColumn> }[];
}

export interface Consumer {
  /** With its group, such as `pods` or `deployments.apps`. */
  readonly resource: string;
  readonly namespace?: string;
  readonly name: string;
  readonly cpuCores: number;
  readonly memoryBytes: number;
}

/** Each list has the ten largest consumers of CPU and the ten largest of memory. */
export interface ConsumersResponse {
  readonly atMs: number;
  readonly workloads: readonly Consumer[];
  readonly pods: readonly Consumer[];
  /** Empty for a namespace. */
  readonly namespaces: readonly Consumer[];
  readonly nodes: readonly Consumer[];
}
