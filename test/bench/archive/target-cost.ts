// Counts what the uploads of one hour, and the leader's cleanup after it, send to S3.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { formatBytes } from '@berth/api';
import { expiredLog, storedBatches } from '@berth/api/archive';
import { Repository } from '@berth/restic';
import { eventually, freePort } from '@berth/testing';
import { realWorld } from '@berth/world';
import { uploadBatch } from '../../../packages/node-agent/src/archive/log-uploads.ts';
import { openLab, signal } from '../../archive/postgres-lab.ts';
import { fill, sql, write, writesPerCheckpoint } from './shop-day.ts';

const host = '127.0.0.1';
const uploadsPerHour = 120;
const writesPerUpload = 150;
const size = { gigabytes: 1 };

export async function measureTarget(): Promise<void> {
  await using parts = new AsyncDisposableStack();
  const lab = parts.use(await openLab());
  const [port, files] = [await freePort(), join(lab.root, 's3')];
  mkdirSync(join(files, 'bucket'), { recursive: true });
  const flags = ['--addr', `${host}:${port}`, '--auth-key', 'berth,secret', '--config', join(lab.root, 'rclone.conf')];
  parts.use(spawn(process.env['BERTH_TEST_RCLONE'] || 'rclone', ['serve', 's3', files, ...flags], { stdio: 'ignore' }));
  await eventually(() => once(connect(port, host).end().resume(), 'connect'), 100);
  let counts = { writing: 0, reading: 0, deleting: 0, sent: 0, received: 0 };
  const proxy = createServer((incoming, response) => {
    const { headers, method = '', url: path = '' } = incoming;
    counts[method === 'DELETE' ? 'deleting' : method === 'PUT' || path.includes('list-type') ? 'writing' : 'reading']++;
    incoming.on('data', ({ length }) => (counts.sent += length));
    const forwarded = request({ host, port, method, path, headers }, (answer) => {
      answer.on('data', ({ length }) => (counts.received += length));
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    incoming.pipe(forwarded);
  });
  await once(parts.use(proxy).listen(0, host), 'listening');
  const url = `s3:http://${host}:${(proxy.address() as AddressInfo).port}/bucket/log`;
  const access = { url, password: 'secret', credentials: { accessKeyId: 'berth', secretAccessKey: 'secret' } };
  const resticOf = (name: string) => ({
    world: realWorld,
    temporaryDirectory: join(lab.root, name),
    cacheDirectory: join(lab.root, name, 'cache'),
  });
  const [node, leader] = ['node', 'leader'].map((name) => new Repository(resticOf(name), access, signal)) as [
    Repository,
    Repository,
  ];
  await leader.create();

  const { sockets } = await lab.start(lab.data, 'wal_keep_size=256MB');
  await fill(sockets, size);
  const recording = parts.use(await lab.record());
  await recording.read();
  const upload = async (): Promise<boolean> => {
    await recording.read();
    await recording.seal('new');
    const given = { epoch: 0, namespaceUid: 'uid', repository: () => node };
    return await uploadBatch({
      store: lab.store,
      target: { name: 'default', id: '1' },
      access: async () => given,
      signal,
    });
  };
  const print = (title: string): void => {
    const { deleting, reading, received, sent, writing } = counts;
    process.stdout.write(
      `${title}: ${writing} PUT and LIST, ${reading} GET and HEAD, ${deleting} DELETE; ${formatBytes(sent)} sent, ${formatBytes(received)} received\n`,
    );
    counts = { writing: 0, reading: 0, deleting: 0, sent: 0, received: 0 };
  };
  await upload();
  print('the set-up');
  for (let done = 1; done <= uploadsPerHour; done++) {
    await write(sockets, writesPerUpload, size);
    if ((done * writesPerUpload) % writesPerCheckpoint === 0) await sql(sockets, 'checkpoint');
    await upload();
  }
  print('the uploads of an hour');
  const { batches } = expiredLog({ batches: storedBatches(await leader.snapshots()), bases: [] }, [0], Date.now());
  await leader.remove(batches.map(({ snapshot }) => snapshot));
  print('the cleanup after it');
}
