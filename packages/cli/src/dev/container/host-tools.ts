import { mkdirSync, realpathSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';
import { run } from '../../machine/machine-command.ts';
import { hostEngineSocket } from '../host-engine.ts';
import { machinePid } from './own-container.ts';

/** Programs that agents need and that images often lack. */
const programs = ['nft', 'ip', 'conntrack', 'iptables', 'flock', 'mount', 'umount', 'haproxy'];
/** Inside the container. It is never removed, because agents keep calling the wrappers in it. */
const directory = '/run/berth-machine-tools';
const machinePath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/run/current-system/sw/bin';

/**
 * Adds wrappers to PATH for the host programs that this container's image lacks. The programs run in the host's mount
 * namespace and the caller's network namespace. Does nothing outside a container.
 */
export async function linkHostTools(): Promise<void> {
  const pid = await machinePid(hostEngineSocket());
  if (pid === undefined) return;
  const missing = programs.filter((program) => !hasOwn(program));
  if (missing.length === 0) return;
  const search = `PATH=${machinePath}; for name do command -v "$name"; done; :`;
  // Use the full path, or BusyBox would run its built-in shell, which finds only BusyBox applets.
  const shell = ['/bin/sh', '-c', search, 'sh'];
  const found = await run('nsenter', '--target', String(pid), '--mount', '--', ...shell, ...missing);
  mkdirSync(directory, { recursive: true });
  for (const path of found.split('\n').filter((line) => line.startsWith('/'))) {
    const file = join(directory, basename(path));
    writeFileAtomicallySync(file, `#!/bin/sh\nexec nsenter --target ${pid} --mount -- ${path} "$@"\n`, {
      mode: 0o755,
      concurrent: true,
    });
  }
  process.env['PATH'] = [directory, process.env['PATH'] ?? ''].join(delimiter);
}

/** The `ip` of BusyBox does not count, because it has no batch mode. */
function hasOwn(program: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((place) => {
    try {
      const file = realpathSync(join(place, program));
      return place !== directory && (program !== 'ip' || basename(file) !== 'busybox');
    } catch {
      return false;
    }
  });
}
