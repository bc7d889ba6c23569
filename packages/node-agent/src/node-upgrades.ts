import {
  BuildDirectory,
  downloadPackage,
  hostReboot,
  MachineTasks,
  ownBuild,
  ownProcess,
  upgradeSection,
} from '@berth/upgrade';
import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import type { NodeIdentity } from './identity/node-identity.ts';
import { checkServerCertificate } from './identity/server-certificate.ts';
import type { Log } from './logging/log.ts';
import type { NodeWatch } from './node/node-watch.ts';
import type { KnownServers } from './session/known-servers.ts';
import type { NodeSections } from './session/node-sections.ts';

export interface NodeUpgradeOptions {
  readonly sections: NodeSections;
  readonly servers: Pick<KnownServers, 'list'>;
  readonly watch: Pick<NodeWatch, 'health'>;
  readonly world: World;
  readonly log: Log;
  identity(): NodeIdentity;
  notReady(): readonly string[];
  prepareRestart(): Promise<void>;
}

/** Reports the agent's build, and runs the upgrade and reboot tasks that the servers send. */
export function openNodeUpgrades(
  options: AgentOptions,
  { identity, log, notReady, prepareRestart, sections, servers, watch, world }: NodeUpgradeOptions,
): Disposable {
  const stack = new DisposableStack();
  const directory = new BuildDirectory(options.dataDir);
  const own = ownProcess();
  const tasks = new MachineTasks({
    ...{ role: 'agent', build: ownBuild(), directory, world },
    // A node stays ready without its rules, but a build that cannot apply them must not reach the other nodes.
    notReady() {
      const { isNetworkPending, problems } = watch.health;
      const pending = isNetworkPending === true ? ['the network rules are not applied yet'] : [];
      return notReady().concat(problems.NetworkUnavailable?.message ?? pending);
    },
    process: {
      ...own,
      isInContainer: own.isInContainer || options.machinePid !== undefined,
      // An agent that was stopped meanwhile must stay stopped.
      restart: () => void prepareRestart().then(() => stack.disposed || own.restart()),
    },
    reboot: hostReboot(options.reboot ?? {}),
    download(digest, signal) {
      const { caCertificate: ca, certificate: cert, privateKey: key } = identity();
      const addresses = servers.list.current.map(({ apiAddress }) => apiAddress);
      return downloadPackage(
        { addresses, tls: { ca, cert, key, checkServerIdentity: (_host, peer) => checkServerCertificate(peer) } },
        digest,
        directory.packagePath(digest),
        signal,
      );
    },
    onReport(report) {
      const { task } = report;
      if (task !== undefined) log.info({ state: task.state, detail: task.message }, 'running an upgrade or a reboot');
      sections.report(upgradeSection, report);
    },
  });
  stack.use(tasks);
  stack.use(sections.subscribe(upgradeSection, (entries) => tasks.assign(entries.get('task'))));
  return stack;
}
