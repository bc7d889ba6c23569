import { ApiError, formatTime } from '@berth/api';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import { groups } from '../pki/identity.ts';
import type { KeyRing } from './key-ring.ts';
import type { KeyRotation } from './key-rotation.ts';

export interface SecretKeyRoutesOptions {
  readonly rotation: KeyRotation;
  readonly ring: KeyRing;
}

/** The routes for `berth secrets` and for key exchange between servers. */
export function secretKeyRoutes(app: FastifyInstance, { ring, rotation }: SecretKeyRoutesOptions): void {
  app.get('/berth/v1/secret-keys', async () => {
    const status = await rotation.status();
    if (status === undefined)
      throw new ApiError('NotFound', 'there is no encryption key yet: it is created as soon as there is a quorum');
    const { former, key, phase, secrets, startedMs, waitingFor } = status;
    return { phase, key, former, startedAt: formatTime(startedMs), waitingFor, secrets };
  });

  app.post('/berth/v1/secret-keys/rotate', async () => {
    await rotation.begin();
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success' };
  });

  app.get<{ Params: { id: string } }>('/berth/v1/secret-keys/:id', async (request) => {
    if (stateOf(request).requester?.groups.includes(groups.servers) !== true)
      throw new ApiError('Forbidden', 'only servers may read the encryption keys of Secrets');
    const key = ring.key(request.params.id);
    if (key === undefined) throw new ApiError('NotFound', `this server has no key ${request.params.id}`);
    return { key: Buffer.from(key.bytes).toString('base64') };
  });
}
