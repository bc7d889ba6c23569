import { isExcludedClaim, resources } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { type DeployContext, objectsOf, selectorOf } from '@berth/stack';

/** The problem `BackupMissing` of the stack's namespace, if the stack has data. Empty if the server cannot say. */
export async function missingBackupLines(context: DeployContext): Promise<readonly string[]> {
  const { client, namespace, stack } = context;
  try {
    const [claims, { problems }] = await Promise.all([
      objectsOf(context, resources.persistentVolumeClaims, selectorOf(stack)),
      client.json<HealthResponse>({ path: '/berth/v1/health', query: { namespace } }),
    ]);
    if (claims.every(isExcludedClaim)) return [];
    return problems
      .filter(({ code }) => code === 'BackupMissing')
      .map(({ action, message }) => `Warning: ${message}. ${action}`);
  } catch {
    return [];
  }
}
