import { type AuditPolicy, auditPolicyMessage, parseConfiguration } from '@berth/api';

/** The audit policy and the settings of the audit log file. */
export interface AuditSettings {
  readonly policy: AuditPolicy;
  readonly path: string;
  /** The size at which the file is rotated. */
  readonly bytesMax: number;
  /** The number of rotated files to keep. */
  readonly keep: number;
}

export const auditFileBytes: number = 100 * 1024 * 1024;
export const auditFilesKept = 10;

export function parseAuditPolicy(text: string): AuditPolicy {
  return parseConfiguration(auditPolicyMessage, text);
}
