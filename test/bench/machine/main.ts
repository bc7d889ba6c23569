// Measures the memory of one machine with a packaged server and agent: idle, and with ten pods during a day's renewals of
// five Leases, sent without pauses. It needs root and Docker, and exits with 1 if a sample reaches the limit.

import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { BareMachines } from '../../system/support/bare-machines.ts';
import { writeTestImageFiles } from '../../system/support/test-image.ts';
import { benchedPackage } from './benched-package.ts';
import { idleNomad } from './idle-nomad.ts';
import { leaseHolder } from './lease-renewals.ts';
import { idleUsage, processUsage } from './process-usage.ts';

const limitMb = 250;
const holders = 5;
const samplesPerHour = 4;
/** A Lease is renewed every two seconds. */
const renewalsPerSample = 1_800 / samplesPerHour;

const { values } = parseArgs({
  options: {
    /** An unpacked package. Default: a build of this checkout. */
    package: { type: 'string' },
    /** Another unpacked package, which is measured while idle, on a second machine at the same time. */
    baseline: { type: 'string' },
    /** The machine's memory, from which the heap and the buffers are sized. */
    'memory-gib': { type: 'string', default: '1' },
    hours: { type: 'string', default: '24' },
    /** Seconds; 0 skips the idle measurements. */
    rest: { type: 'string', default: '60' },
    nomad: { type: 'string' },
  },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);

await using directory = await temporaryDirectory('machine');
const home = await benchedPackage(values.package, directory.path);
const homes = values.baseline === undefined ? [home] : [home, resolve(values.baseline)];
await using machines = new BareMachines(homes.length);
const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopped.abort());
await machines.boot();
const shell = (commands: string) => machines.shell('machine-1', commands);
const measure = (machine = 'machine-1') =>
  processUsage((commands) => machines.shell(machine, commands), '$(cat /run/units/*.pid)');
// The limit of writes is per hour of real time.
for (const [index, each] of homes.entries())
  await machines.shell(
    `machine-${index + 1}`,
    `BERTH_HEAP_MIB=${Number(values['memory-gib']) * 768} ${each}/berth server install --with-agent --namespace-write-limit off`,
  );

const rest = Number(values.rest);
if (rest > 0) {
  const [berth, baseline, nomad] = await Promise.all([
    idleUsage(measure, rest),
    values.baseline && idleUsage(() => measure('machine-2'), rest),
    values.nomad && idleNomad(resolve(values.nomad), rest),
  ]);
  print(`idle Berth: ${berth}`);
  if (baseline) print(`idle baseline: ${baseline}`);
  if (nomad) print(`idle Nomad: ${nomad}`);
}

const labels = { app: 'web' };
const container = {
  name: 'web',
  image: 'web:1',
  imagePullPolicy: 'Never',
  readinessProbe: { tcpSocket: { port: 80 } },
};
const spec = {
  replicas: 10,
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: { containers: [container] } },
};
await using image = await temporaryDirectory('image');
await shell(`
  docker -H unix:///run/docker.sock import -c 'ENV PATH=/bin PORT=80 VERSION=1' -c 'CMD ["/bin/web"]' ${await writeTestImageFiles(image.path)} web:1
  echo '${JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec })}' | ${home}/berth apply -f -
  ${home}/berth rollout status deployment/web`);

await writeFile(`${directory.path}/kubeconfig`, await shell('cat /var/lib/berth/server/admin.kubeconfig'));
const access = { ...loadKubeconfig(`${directory.path}/kubeconfig`), server: `https://${machines.addresses[0]}:6443` };
const renewers = await Promise.all(Array.from({ length: holders }, (_, at) => leaseHolder(access, `operator-${at}`)));
let peakMb = 0;
for (let sample = 1; sample <= Number(values.hours) * samplesPerHour; sample++) {
  stopped.signal.throwIfAborted();
  await Promise.all(renewers.map((renew) => renew(renewalsPerSample)));
  const { anonymousMb, totalMb } = await measure();
  peakMb = Math.max(peakMb, totalMb);
  if (sample % samplesPerHour === 0)
    print(`hour ${sample / samplesPerHour}: ${totalMb} MB, ${anonymousMb} MB anonymous`);
}
print(`MB on disk:\n${await shell('cd /var/lib/berth/server && du -s -B 1000000 store/*/')}`);
print(`largest sample: ${peakMb} MB; the limit is ${limitMb} MB`);
if (peakMb >= limitMb) process.exitCode = 1;
