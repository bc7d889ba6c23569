// Requires: root, docker, busybox, ip, nft, iptables, conntrack, socat, haproxy, restic, pebble

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { serveBucket } from '../../packages/cli/test/data/s3-bucket.ts';
import { afterFailure } from '../after-failure.ts';
import { blocksOf } from '../repository/markdown.ts';
import { startPebble } from '../support/control-plane/pebble.ts';
import { startReceiver } from '../support/control-plane/test-receiver.ts';
import { BareMachines } from './support/bare-machines.ts';
import { root } from './support/command.ts';
import { keepLogText } from './support/kept-logs.ts';
import { writeTestImageFiles } from './support/test-image.ts';
import { until } from './support/waiting.ts';

const blocks = blocksOf(readFileSync(`${root}docs/start/one-machine.md`, 'utf8'));
const stack = new AsyncDisposableStack();
const machines = stack.use(new BareMachines(1));
afterAll(() => stack.disposeAsync());
afterFailure(() => keepLogText(() => machines.logs()));

const [address = ''] = machines.addresses;
/** This process, as the machine reaches it. */
const ownAddress = address.replace(/\d+\.\d+$/, '0.2');
const shell = (commands: string) => machines.shell('machine-1', commands);
const save = (file: string, content = '') => shell(`cat > ${file} <<'END'\n${content}\nEND`);

test('the documented commands give an application with HTTPS, backups and notifications', async () => {
  await machines.boot();
  const authority = stack.use(await startPebble(80, { host: ownAddress, siteAddress: address }));
  const receiver = stack.use(await startReceiver(ownAddress));
  const files = await writeTestImageFiles(stack.use(await temporaryDirectory('image')).path);
  await shell(
    `docker -H unix:///run/docker.sock import -c 'ENV PATH=/bin PORT=80 VERSION=1' -c 'CMD ["/bin/web"]' ${files} nginx:1.27`,
  );
  await save('compose.yaml', blocks.find(({ language }) => language === 'yaml')?.text);
  await save('backup.password', 'password of the test');
  await save('authority.crt', authority.ca);
  await save('s3.secret', 'secret of the test');
  const storage = stack.use(await temporaryDirectory('bucket')).path;
  const bucket = stack.use(await serveBucket(storage, 'KEY_ID', ownAddress));

  for (const block of blocks.filter(({ words }) => words.includes('machine-1')))
    await shell(
      block.text
        .replace('letsencrypt', `${authority.directory} --ca-file authority.crt`)
        .replace(/s3:\S+/, bucket.url)
        .replaceAll(/https:\/\/\w+\.example\.com/g, receiver.url),
    );

  expect(receiver.requests.map(({ body }) => body).join()).toContain('test message');
  expect(JSON.parse(await shell('berth token list -o json')).items).toEqual([]);
  expect(await shell('ls /etc/berth; cat /etc/berth/agent.env')).not.toContain('token');
  expect(await shell('berth get backupschedules -A')).toContain('nightly');
  expect(await shell('berth backup list')).toContain('Completed');
  const page = async (): Promise<string> => {
    const request = get({ host: address, headers: { host: 'blog.example.com' }, ca: authority.root, agent: false });
    return text(((await once(request, 'response')) as [IncomingMessage])[0]);
  };
  await until({
    what: 'the application responds over HTTPS',
    withinMs: 60_000,
    poll: () => page().catch(String),
    condition: (body) => body.includes('version 1'),
  });
});

test('a repeated installation gives the agent the new zone, and keeps its own flags', async () => {
  await shell('berth agent install --zone old --max-pods 50\nberth server install --with-agent --zone dc-1');
  const flags = await shell('cat /etc/berth/agent.env');
  expect(flags).toMatch(/--max-pods.*50.*--zone.*dc-1/);
  expect(flags).not.toMatch(/\bold\b/);
});
