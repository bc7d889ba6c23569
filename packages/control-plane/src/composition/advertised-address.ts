import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import { machineAddresses, type World } from '@berth/world';
import type { Logger } from 'pino';
import { adminKubeconfigPath } from '../authn/admin-kubeconfig.ts';
import { readFileIfPresent, writeSecretFile } from '../pki/secret-file.ts';

/** After this time without the recorded address, a server takes another address of its machine. */
const leaseWaitMs = 90_000;
const pollMs = 500;

const recordPath = (dataDir: string): string => join(dataDir, 'advertised-address');

/** The address of a server whose flags name none: that of its last start, or else the machine's first. Waits for one. */
export async function chooseAddress(
  dataDir: string,
  { world, log }: { readonly world: World; readonly log: Pick<Logger, 'warn'> },
  addresses: () => readonly string[] = machineAddresses,
): Promise<string> {
  const recorded = await recordedAddress(dataDir);
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const present = addresses();
    if (recorded !== undefined && present.includes(recorded)) return recorded;
    const [first] = present;
    if (first !== undefined && (recorded === undefined || waitedMs >= leaseWaitMs)) {
      if (recorded !== undefined) log.warn(`this machine no longer has ${recorded}, so the server advertises ${first}`);
      return first;
    }
    if (waitedMs % leaseWaitMs === 0)
      log.warn(
        `waiting until this machine has ${recorded === undefined ? 'an IPv4 address' : `its address ${recorded}`}; to use another address, such as 127.0.0.1, set --advertise-address`,
      );
    await world.timers.sleep(pollMs);
  }
}

export async function recordAddress(dataDir: string, address: string): Promise<void> {
  if ((await readFileIfPresent(recordPath(dataDir))) !== address) await writeSecretFile(recordPath(dataDir), address);
}

async function recordedAddress(dataDir: string): Promise<string | undefined> {
  // Release 0.3.0 has no such record, but writes its address into the kubeconfig.
  const address =
    (await readFileIfPresent(recordPath(dataDir)))?.trim() ??
    /https:\/\/([\d.]+):/.exec((await readFileIfPresent(adminKubeconfigPath(dataDir))) ?? '')?.[1];
  return address !== undefined && isIPv4(address) && !address.startsWith('127.') ? address : undefined;
}
