import type { Duplex } from 'node:stream';
import { badRequest } from '@berth/api';
import { switchProtocols, type Upgrade } from '../http/upgrade.ts';

/**
 * Accepts a SPDY upgrade. Throws an `ApiError`, before any response, if the client offers no supported stream protocol.
 */
export function acceptSpdy(upgrade: Upgrade, served: readonly string[]): Duplex {
  const offered = (upgrade.request.headersDistinct['x-stream-protocol-version'] ?? []).flatMap((line) =>
    line.split(',').map((name) => name.trim()),
  );
  const protocol = served.find((name) => offered.includes(name));
  if (protocol === undefined)
    throw badRequest(
      `none of the requested stream protocols is supported: ${offered.join(', ')}; the supported protocols are ${served.join(', ')}`,
    );
  return switchProtocols(upgrade, { Upgrade: 'SPDY/3.1', 'X-Stream-Protocol-Version': protocol });
}
