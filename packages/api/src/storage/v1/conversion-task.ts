import type { ConversionAction } from '../../berth/v1/storage-conversion.ts';

/** One phase of a StorageConversion on its node. */
export interface ConversionTask {
  readonly kind: 'convert-storage';
  /**
   * The result of `plan` is a `ConversionPlan`. `switch` also does what `copy` has left, and its result is a
   * `SwitchResult`. The result of `remove` is a sentence.
   */
  readonly step: 'plan' | 'copy' | 'switch' | 'remove';
  /** The UID of the conversion. For `remove`, that of the conversion whose old data it removes. */
  readonly conversion: string;
  readonly action: ConversionAction;
  readonly disk?: string;
}

export interface SwitchResult {
  /** By the node's clock. No pod that uses a volume ran at that time. */
  readonly switchedMs: number;
}
