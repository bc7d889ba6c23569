import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { World } from '@berth/world';
import { ImageAllowance } from './image/image-allowance.ts';
import type { ImageEndpointsOptions } from './image/image-endpoints.ts';
import { ProvenBases } from './image/proven-bases.ts';
import type { Log } from './logging/log.ts';
import type { NodeWork } from './node-work.ts';
import { answerFileQuestion } from './volume/file-delivery.ts';
import { VolumeSpace } from './volume/space/volume-space.ts';

/** What the node needs to serve loads and copies of images. */
export function nodeImages(work: NodeWork, world: World, log: Log): ImageEndpointsOptions {
  const { directories, engine, engineFacts } = work.host;
  const { architecture, imageDirectory: path } = engineFacts.fixed;
  const { retainedLogs } = work;
  const own = directories.own(path);
  const measure = () => retainedLogs.measure(own);
  const logs = { bytes: () => retainedLogs.bytesOn(own), release: (bytes: number) => retainedLogs.release(own, bytes) };
  const separate = new VolumeSpace({ path, measure, logs, sizeOf: async () => 0, world, log });
  const deviceOf = async (directory: string) => (await stat(directories.own(directory)).catch(() => undefined))?.dev;
  return {
    engine,
    architecture,
    reusesLayers: engineFacts.fixed.reusesLayers === true,
    hasContainerdStore: engineFacts.fixed.reusesLayers === false,
    onInspected: (imageId) => work.imageCleaner.spare(imageId),
    recorded: {
      entryOf: (name) => work.recordedImages.entryOf(name),
      trackLoad: (load) => work.recordedImages.trackLoad(load),
      // Plans and failovers find shared images in the status of the node.
      refresh: async () => void (await Promise.all([work.recordedImages.refresh(), work.watch.listImages()])),
    },
    bases: new ProvenBases(world.clock),
    allowance: new ImageAllowance(engine, (namespace) => work.imageCleaner.makeRoom(namespace)),
    space: {
      // The free space of a file system has one owner. The directory of the volumes is created with the first one.
      async write(request, run) {
        const volumes = (await deviceOf(directories.persistent)) ?? (await deviceOf(dirname(directories.persistent)));
        const images = (await deviceOf(path)) ?? volumes;
        return await (images === volumes ? work.storage.space : separate).write(request, run);
      },
    },
    onLoaded: (namespace) => work.podManager.imageLoaded(namespace),
    fileVersions: (question) => answerFileQuestion({ access: work.storage.access, directories }, question),
    provide: work.images.provide.bind(work.images),
  };
}
