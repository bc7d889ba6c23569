import type { HostSource } from '../../../packages/node-agent/src/volume/capture/host-view.ts';

/** What the agent finds for a plain directory. */
export function hostDirectory(path: string): HostSource {
  return { path, real: path, kind: 'directory', isMountPoint: false, skipped: [], mountPoints: [], omitted: [] };
}
