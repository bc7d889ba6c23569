import { serverList } from '../cluster/server-list.ts';
import { CaRotation } from '../pki/ca-rotation.ts';
import { certificateHash } from '../pki/certificate-authority.ts';
import type { Issuer } from '../pki/x509.ts';
import { fetchFromPeers } from './peer-requests.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerState } from './server-state.ts';

/** Makes this server take part in CA rotations. */
export function openCaRotation(context: ServerContext, { self, store }: ServerState): CaRotation {
  const { log, trust, world } = context;
  const members = () => serverList(store, self);
  return new CaRotation({
    store,
    world,
    trust,
    log,
    serverName: self.name,
    servers: () => members().map(({ name }) => name),
    fetchCa: (hash) =>
      fetchFromPeers(context, members(), '/berth/v1/authority/next', (body) => {
        const next = body as Issuer;
        return certificateHash(next.certificate) === hash ? next : undefined;
      }),
  });
}
