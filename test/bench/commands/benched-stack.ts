// A laptop, a server with the stack `shop` under both Berth and Compose, and a second node.

import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Namespace } from '@berth/api';
import { timelineEvent } from '@berth/api/timeline';
import { temporaryDirectory } from '@berth/testing';
import { composeProgram } from '../../long/compose/orchestrators.ts';
import { loggedNamespace, RecordingNode } from '../../support/node-agent/recording-node.ts';
import { BareMachines } from '../../system/support/bare-machines.ts';
import { run } from '../../system/support/command.ts';
import { quoted, type Shell } from '../compose/contenders.ts';
import { baseImage, prepareMachines, registryCommand } from '../compose/laptop-and-server.ts';
import { recordDay } from '../requests/shop-traffic.ts';
import { composeFile, type StackSize } from './stack-size.ts';

export type Place = 'laptop' | 'server' | 'node';

export interface BenchedStack extends AsyncDisposable {
  /** They begin in the project. `$COMPOSE` is Compose for it, and on the server `$DATA` is its volume. */
  readonly shells: Readonly<Record<Place, Shell>>;
  readonly serverAddress: string;
  /** Needs `withNode`. Until then, all volumes are on the server. */
  addNode(): Promise<void>;
}

interface Setting {
  readonly program: string;
  readonly size: StackSize;
  readonly withCompose: boolean;
  readonly withNode: boolean;
  readonly signal: AbortSignal;
}

/** One more than a stack keeps. Of earlier releases, only the entries of the timeline remain. */
const deployedReleasesMax = 11;
const fileBytes = 4096;
/** A restore, an import and a move each give the volume another directory. */
const findData = `volume=$(berth get pvc data -n shop -o json | node -p 'JSON.parse(fs.readFileSync(0)).spec.volumeName')
DATA=/var/lib/berth/agent/volumes/$(berth get pv $volume -o json | node -p 'JSON.parse(fs.readFileSync(0)).spec.csi.volumeHandle')`;

export async function openStack({ program, signal, size, withCompose, withNode }: Setting): Promise<BenchedStack> {
  await using parts = new AsyncDisposableStack();
  const directory = parts.use(await temporaryDirectory('commands-bench')).path;
  const machines = parts.use(new BareMachines(withNode ? 3 : 2, 1, { program }));
  await machines.boot();
  const given = await prepareMachines(machines, directory, { megabytes: 1, hasVirtualMachine: false });
  const checkout = dirname(program);
  await run(process.execPath, [
    `${checkout}/scripts/command-bundle.mjs`,
    `${checkout}/node_modules/.cache/berth/command`,
  ]);
  const project = join(directory, 'shop');
  mkdirSync(project);
  writeFileSync(join(project, 'compose.yaml'), composeFile(size, baseImage));
  writeFileSync(join(project, '.env'), 'GREETING=hello\nRELEASE=0\n');
  const compose = ['env', 'DOCKER_CONTEXT=server', ...(withCompose ? await composeProgram() : [])].join(' ');
  const inProject = (shell: Shell, variables: string): Shell => {
    return (commands) => {
      signal.throwIfAborted();
      return shell(`set -o pipefail; cd ${quoted(project)}; export ${variables}\n${commands}`);
    };
  };
  const server = inProject(given.server, 'RESTIC_PASSWORD=bench RESTIC_REPOSITORY=$HOME/restic');
  const shells = {
    laptop: inProject(given.laptop, `COMPOSE=${quoted(compose)}`),
    server: (commands: string) => server(commands.includes('$DATA') ? `${findData}\n${commands}` : commands),
    node: inProject((commands) => machines.shell('machine-3', commands), 'XDG_CACHE_HOME=/run/cache'),
  };
  const [, serverAddress = '', nodeAddress] = machines.addresses;
  await deployReleases(shells.server, size.releases, directory);
  if (withCompose) await shells.laptop('$COMPOSE up -d --wait');
  await writeData(shells.server, size);
  await writeRequests(shells.server, size.requests, directory);
  const addNode = async (): Promise<void> => {
    await shells.server(`berth token create --role agent >../agent.token`);
    await shells.server(`echo ${nodeAddress} machine-3 >>/etc/hosts`);
    await shells.node(`${registryCommand(directory)}
mkdir ~/copy; printf '%s\\n' [copy] path=$HOME/copy 'read only=no' uid=0 gid=0 >~/rsyncd.conf
rsync --daemon --address ${nodeAddress} --config ~/rsyncd.conf </dev/null >/dev/null 2>&1
berth agent install --zone second --server https://${serverAddress}:6443 --token-file ../agent.token`);
  };
  return Object.assign(parts.move(), { shells, serverAddress, addNode });
}

async function deployReleases(server: Shell, releases: number, directory: string): Promise<void> {
  const deployed = Math.min(releases, deployedReleasesMax);
  await server(`for release in $(seq ${deployed}); do
  sed -i "s/^RELEASE=.*/RELEASE=$release/" .env; berth stack deploy shop --profile schedule --yes
done`);
  const items = Array.from({ length: releases - deployed }, (_, at) => {
    const timeMs = Date.now() - Math.round(((at + 1) * 6 * 86_400_000) / releases);
    const fact = { namespace: 'shop', stack: 'shop', firstMs: timeMs, lastMs: timeMs, count: 1 };
    return timelineEvent(`shop.earlier-${at}`, { ...fact, reason: 'Released', text: `release ${at} has succeeded` });
  });
  writeFileSync(join(directory, 'events.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  if (items.length > 0) await server('berth apply -f ../events.json');
}

/** Random bytes, in small files and in large ones. A write may have to wait until the node's loop file has grown. */
async function writeData(server: Shell, { files, gigabytes }: StackSize): Promise<void> {
  const largeBytes = Math.max(0, gigabytes * 1e9 - files * fileBytes);
  const count = Math.ceil(largeBytes / 5e8);
  await server(`cd "$DATA"; set +o pipefail
random() { openssl enc -aes-128-ctr -K $(openssl rand -hex 16) -iv $(openssl rand -hex 16) </dev/zero 2>/dev/null | head -c $1; }
for first in $(seq 0 1000 ${files - 1}); do
  mkdir -p uploads/$first
  random $(((${files} - first < 1000 ? ${files} - first : 1000) * ${fileBytes})) | split -a 3 -b ${fileBytes} - uploads/$first/
done
for number in $(seq ${count}); do
  tries=0; until random ${Math.floor(largeBytes / count) || 0} >table-$number; do [ $((tries += 1)) -lt 60 ]; sleep 1; done
done
sync -f .`);
}

/** The agent's own recorder writes the files. Without its checkpoint, the agent continues behind them. */
async function writeRequests(server: Shell, requests: number, directory: string): Promise<void> {
  const { metadata }: Namespace = JSON.parse(await server('berth get namespace shop -o json'));
  const namespace = loggedNamespace('shop', { uid: metadata.uid ?? '', stacks: { 'Ingress/web': 'shop' } });
  using node = new RecordingNode([namespace], 2 ** 33);
  recordDay(node, requests);
  cpSync(node.path, join(directory, 'requests'), { recursive: true });
  await server(`systemctl disable --now berth-agent.service
rm -rf ../requests/checkpoint.json /var/lib/berth/agent/requests; mv ../requests /var/lib/berth/agent
systemctl restart berth-agent.service
timeout 120 sh -c 'until berth stack requests shop --host shop.example.com --tail 1 | grep shop && berth stack ps shop; do sleep 1; done'`);
}
