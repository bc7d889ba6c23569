import { formatBytes, type PersistentVolumeClaim, volumeArchivesPath } from '@berth/api';
import { hostDirectoriesOf, isPinClaim } from '@berth/api/backup';
import type { Bytes } from './archive-programs.ts';
import type { ClaimName, VolumeContext } from './volume-access.ts';

const barWidth = 30;
const redrawMs = 100;

export function archivePath({ name, namespace }: ClaimName): string {
  return `${volumeArchivesPath}${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
}

/** Such a claim is empty, so its export would look like a copy of the service's data, and an import would reach no service. */
export function refusePinClaim(claim: PersistentVolumeClaim): void {
  if (!isPinClaim(claim)) return;
  const paths = hostDirectoriesOf(claim).join(', ') || 'its bind mounts';
  throw new Error(
    `claim ${claim.metadata.name} has no data, and only keeps a service on its node. The files are in ${paths} on that node: stop the service and copy them there, or use "berth backup"`,
  );
}

/** Shows how many bytes have passed, with a bar unless `totalBytes` is 0. */
export async function* withProgress(
  { terminal, world }: VolumeContext,
  bytes: Bytes,
  totalBytes: number,
): AsyncGenerator<Uint8Array> {
  let [passedBytes, shownMs] = [0, Number.NEGATIVE_INFINITY];
  for await (const chunk of bytes) {
    passedBytes += chunk.length;
    if (world.clock.monotonicMs() - shownMs >= redrawMs) {
      shownMs = world.clock.monotonicMs();
      const total = Math.max(totalBytes, passedBytes);
      const bar = '='.repeat(Math.floor((barWidth * passedBytes) / total)).padEnd(barWidth);
      const passed = formatBytes(passedBytes);
      terminal.status(totalBytes === 0 ? `${passed} copied` : `[${bar}] ${passed} of ${formatBytes(total)}`);
    }
    yield chunk;
  }
  terminal.status('');
}

/** Turns the first Ctrl-C into an error, so that a transfer removes its partial result and its container. */
export function interruption(): Disposable & { readonly signal: AbortSignal } {
  const stop = new AbortController();
  const abort = (): void => stop.abort(new Error('the command was interrupted'));
  process.once('SIGINT', abort).once('SIGTERM', abort);
  return { signal: stop.signal, [Symbol.dispose]: () => void process.off('SIGINT', abort).off('SIGTERM', abort) };
}
