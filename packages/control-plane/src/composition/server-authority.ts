import { serverList } from '../cluster/server-list.ts';
import { AuthorityRotation } from '../security/authority-rotation.ts';
import { certificateHash } from '../security/certificate-authority.ts';
import type { Issuer } from '../security/x509.ts';
import { askServers } from './asking-servers.ts';
import type { ServerGround } from './server-ground.ts';
import type { ServerState } from './server-state.ts';

/** Makes this server take part in CA rotations. */
export function openRotation(ground: ServerGround, { self, store }: ServerState): AuthorityRotation {
  const { log, trust, world } = ground;
  const members = () => serverList(store, self);
  return new AuthorityRotation({
    store,
    world,
    trust,
    log,
    serverName: self.name,
    servers: () => members().map(({ name }) => name),
    fetchAuthority: (hash) =>
      askServers(ground, members(), '/berth/v1/authority/next', (body) => {
        const next = body as Issuer;
        return certificateHash(next.certificate) === hash ? next : undefined;
      }),
  });
}
