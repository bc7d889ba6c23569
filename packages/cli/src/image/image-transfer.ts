import { pipeline, type Readable, Transform } from 'node:stream';
import type { ImageNode } from '@berth/api';
import { inParallel } from '@berth/client';
import type { World } from '@berth/world';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type LocalImage, savedImage } from './local-images.ts';
import type { ArchiveContent, NodeImages } from './node-images.ts';

/** Transfers share the connection to a server, so more of them would not be faster. */
const transfersAtOnce = 3;

/** Something that nodes store as an image. */
export interface OutgoingImage {
  readonly name: string;
  /** Absent if the name is content-addressed, so that a node with the name has the image. */
  readonly id?: string;
  readonly sizeBytes: number;
  readonly content: ArchiveContent;
  open(): Readable;
}

export function outgoingImage(name: string, { sizeBytes }: LocalImage): OutgoingImage {
  return { name, sizeBytes, content: 'image', open: () => savedImage(name) };
}

interface Output {
  readonly terminal: Terminal;
  readonly world: World;
}

/**
 * Sends images to the ready nodes that lack them, through the servers and the connections that the agents keep. Warns of nodes that are not ready.
 */
export async function sendImages(
  { terminal, world }: Output,
  target: NodeImages,
  images: readonly OutgoingImage[],
  nodes: readonly ImageNode[],
): Promise<void> {
  const steps = terminalSteps(terminal, world.clock);
  const { ready = [], away = [] } = Object.groupBy(nodes, (node) => (node.ready ? 'ready' : 'away'));
  await inParallel(ready, transfersAtOnce, async ({ name: node }) => {
    const present = await target.list(node);
    for (const image of images) {
      if (present?.some(({ id, name }) => name === image.name && id === (image.id ?? id)) === true) continue;
      await steps.run(`${image.name} to ${node}`, (progress) => send(target, node, image, progress));
    }
  });
  if (away.length > 0) {
    const names = away.map(({ name }) => name).join(', ');
    terminal.error(`Warning: no images were sent to ${names} (not ready); run this command again when that changes`);
  }
}

async function send(
  target: NodeImages,
  node: string,
  image: OutgoingImage,
  progress: (note: string) => void,
): Promise<void> {
  let sent = 0;
  const counted = new Transform({
    transform(bytes: Buffer, _encoding, done) {
      sent += bytes.length;
      progress(`${megabytes(sent)} of about ${megabytes(image.sizeBytes)} MB`);
      done(undefined, bytes);
    },
  });
  const source = image.open();
  pipeline(source, counted, () => undefined);
  try {
    await target.load(node, image.name, counted, image.content);
    progress(`${megabytes(sent)} MB`);
  } catch (error) {
    // A read error on the archive is the root cause of the failed request.
    throw source.errored ?? error;
  } finally {
    counted.destroy();
  }
}

export function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0);
}
