/** Collects the reasons why a node is rejected, as Kubernetes messages. */
export interface ReasonSink {
  /** `cure` is `pods` if preempting pods of lower priority could help, and `nothing` if it cannot. */
  add(text: string, cure: 'pods' | 'nothing'): void;
}
