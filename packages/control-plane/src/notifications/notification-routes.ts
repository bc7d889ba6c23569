import { ApiError, resources } from '@berth/api';
import {
  clusterSubject,
  type HealthProblem,
  notificationSecret,
  notificationSettingsOf,
  notificationTestPath,
} from '@berth/api/health';
import type { Registry } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import { type Notification, payloadOf } from './notification-formats.ts';
import { receiverClient } from './receiver-client.ts';

const problem: HealthProblem = {
  code: 'TestMessage',
  severity: 'Warning',
  subject: clusterSubject,
  message: 'Problems of this cluster are sent to this receiver.',
  action: 'No action is needed.',
};

/** The test uses the stored URLs, so that no request that is audited with its body contains one. */
export function notificationRoutes(app: FastifyInstance, registry: Registry, clusterId: string, world: World): void {
  const call = receiverClient(world.timers);
  app.post(notificationTestPath, async () => {
    // This read also confirms the quorum for the heartbeat.
    const secret = await registry.read(resources.secrets, notificationSecret, { kind: 'linearizable' });
    const atMs = world.clock.wallMs();
    const alerts = [{ key: `test ${atMs}`, problem, startMs: atMs }];
    const message: Notification = { kind: 'test', group: atMs, atMs, count: 1, alerts, open: [] };
    let failure = 'cannot send the test message';
    try {
      const { format, heartbeat, url } = notificationSettingsOf(secret.object());
      if (url.includes('/api/webhooks/') && !(format === 'slack' && url.includes('/slack')))
        failure += ' (for Discord, append /slack to the URL, and pass --format slack)';
      await call(url, payloadOf(format, message, clusterId));
      failure = 'the test message was sent, but the call of the heartbeat URL failed';
      if (heartbeat !== undefined) await call(heartbeat);
    } catch (error) {
      throw new ApiError('BadRequest', `${failure}: ${messageOf(error)}`);
    }
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success' };
  });
}
