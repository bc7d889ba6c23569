import { cpSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, onTestFailed, test } from 'vitest';
import { BareMachines } from '../system/support/bare-machines.ts';
import { keepLogText } from '../system/support/kept-logs.ts';
import { until } from '../system/support/waiting.ts';

const files = {
  'app/Dockerfile':
    'FROM scratch\nCOPY busybox /busybox\nCMD ["/busybox", "httpd", "-f", "-p", "8080", "-h", "/data"]\n',
  'app/compose.yaml': `
services:
  web:
    build: .
    ports: ["8080:8080"]
    volumes: ["data:/data"]
    stop_grace_period: 1s
volumes:
  data:
`,
  'tool.yaml': `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: tool }
spec:
  selector: { matchLabels: { app: tool } }
  template:
    metadata: { labels: { app: tool } }
    spec:
      containers: [{ name: tool, image: "tool:1", imagePullPolicy: Never, command: [/busybox, sleep, 1d] }]
`,
  password: 'for the backups\n',
};

/** The first machine is the server, and builds the image. It is no node, so no pod can use its engine. */
function site(count: number, first: number) {
  const machines = new BareMachines(count, first);
  const onServer = (commands: string) => machines.shell(`machine-${first}`, commands);
  const untilOutput = (commands: string, expected: RegExp) =>
    until({
      what: `${expected} from ${commands}`,
      withinMs: 120_000,
      poll: () => onServer(commands),
      condition: (seen) => expected.test(seen),
    });
  return {
    async [Symbol.asyncDispose](): Promise<void> {
      const logs = await machines.logs();
      onTestFailed(() => keepLogText(() => logs));
      await machines[Symbol.asyncDispose]();
    },
    onServer,
    untilOutput,
    async start(preparation = ''): Promise<void> {
      await machines.boot();
      await onServer(`${preparation}\nberth server install\nberth token create --role agent > agent.token`);
      machines.copy(`machine-${first}`, 'agent.token');
    },
    join: (number: number) =>
      machines.shell(
        `machine-${number}`,
        `berth agent install --server https://${machines.addresses[0]}:6443 --token-file agent.token`,
      ),
    untilAnswers: (number: number) =>
      untilOutput(
        `timeout 5 busybox wget -qO- http://${machines.addresses[number - first]}:8080/orders`,
        /^42 orders$/m,
      ),
  };
}

test('a stack with a built image and a shared image survive the replacement of every node, and the loss of the cluster', async () => {
  await using directory = await temporaryDirectory('loaded-images');
  const shared = directory.path;
  for (const name of ['app', 'target']) mkdirSync(join(shared, name));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(shared, name), text);
  cpSync(realpathSync('/bin/busybox'), join(shared, 'app/busybox'));
  const target = `${shared}/target --password-file ${shared}/password`;
  {
    await using old = site(5, 1);
    await old.start();
    await Promise.all([2, 3].map(old.join));
    await old.onServer(`berth stack deploy shop -c ${shared}/app/compose.yaml`);
    await old.onServer(
      `berth exec -n shop "$(berth get pods -n shop -o name)" -- /busybox sh -c 'echo 42 orders > /data/orders'`,
    );
    await old.onServer(
      `tar -C ${shared}/app -c busybox | docker import - tool:1 && berth image load tool:1 && berth apply -f ${shared}/tool.yaml`,
    );
    await old.untilAnswers(2);
    for (const number of [2, 3]) {
      await old.join(number + 2);
      // Without --yes, the removal fails if it would lose a volume or an image.
      await old.onServer(`berth node drain machine-${number} --move-volumes && berth node remove machine-${number}`);
      await old.untilAnswers(number + 2);
    }
    expect(await old.onServer('berth get loadedimages -n shop')).toMatch(/Stored +machine-4,machine-5 /);
    const output = await old.onServer(
      `berth backup target set ${target}\nberth backup create last\nberth backup verify last`,
    );
    expect(output).toMatch(/backup last completed: .* 1 volume .*, with 2 images/);
    expect(output).toContain('backup last is valid');
  }

  await using fresh = site(2, 6);
  await fresh.start(`berth backup restore latest --from ${target}`);
  await fresh.join(7);
  await fresh.untilAnswers(7);
  await fresh.untilOutput('berth get pods -o wide', /^tool-.* Running .* machine-7/m);
});
