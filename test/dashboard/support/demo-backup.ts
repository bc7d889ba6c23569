import { backupExcludeAnnotation } from '@berth/api/backup';
import { onTestFinished } from 'vitest';
import type { SimulatedDashboard } from './simulated-dashboard.ts';

/** The demo excludes its database from backups. This includes the database until the test ends. */
export async function includeDatabaseInBackups({ send }: SimulatedDashboard): Promise<void> {
  const setExcluded = async (value: 'true' | null): Promise<void> => {
    await send({
      method: 'PATCH',
      path: '/api/v1/namespaces/shop/persistentvolumeclaims/data-db-0',
      headers: { 'content-type': 'application/merge-patch+json' },
      body: { metadata: { annotations: { [backupExcludeAnnotation]: value } } },
    });
  };
  await setExcluded(null);
  onTestFinished(() => setExcluded('true'));
}
