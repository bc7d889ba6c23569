// The part of an agent with `--loop-file` that owns the volume file system. It runs in the emulated machine.

import { realWorld } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import type { Log } from '../../../packages/node-agent/src/logging/log.ts';
import { requireLoopFile } from '../../../packages/node-agent/src/volume/file-system/machine-setup.ts';
import { NodeFileSystem } from '../../../packages/node-agent/src/volume/file-system/node-file-system.ts';

const [dataDir = '', start] = process.argv.slice(2);
const log = { warn: (fields: object) => process.stderr.write(`${JSON.stringify(fields)}\n`) } as unknown as Log;
if (start === 'first') await requireLoopFile({ dataDir });
const commands = new HostCommands(undefined);
await NodeFileSystem.open({ commands, dataDir, usesSystemd: false, nodeName: 'guest', world: realWorld, log });
process.stdout.write('started\n');
setInterval(() => undefined, 60_000);
