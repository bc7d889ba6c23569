// The values and files that only one checkout or shell has.
import { resources } from '@berth/api';
import { expect, test, vi } from 'vitest';
import { Checkouts, serverWith } from './checkouts.ts';

/** Ann's checkout has the committed files, and Bob has a clone of it. */
async function cloned(web: object, files: object = {}, more: object = {}) {
  const team = await Checkouts.open();
  team.enter('ann', { 'compose.yaml': { services: { web: serverWith(web), ...more } }, ...files });
  for (const args of [['init'], ['add', '.'], ['commit', '-m', 'first'], ['clone', '.', '../bob']]) team.git(...args);
  return team;
}

test('a line of an untracked env_file is still missed after a rollback and a deploy of another service', async () => {
  const team = await cloned({ env_file: '.env' }, {}, { other: serverWith({ image: 'other:$TAG' }) });
  const deploys = (tag: string, env: string, flags = {}) => {
    vi.stubEnv('TAG', tag);
    team.enter('ann', { '.env': env });
    return team.deploy(flags);
  };
  for (const tag of ['1', '2']) await deploys(tag, 'SECRET_KEY=live');
  expect(await team.user.rollBack()).toBe(0);
  await expect(deploys('3', '')).rejects.toThrow('--accept lost-variable:SECRET_KEY');
  expect(await deploys('3', 'SECRET_KEY=live', { services: ['other'] })).toBe(0);
  await expect(deploys('3', '')).rejects.toThrow('--accept lost-variable:SECRET_KEY');
});

test('a committed default does not replace the value of a pipeline, and a build number stops nothing', async () => {
  const environment = { SECRET_KEY: '$SECRET_KEY', BUILD: '${BUILD:-local}' };
  const team = await cloned({ environment }, { '.env': 'SECRET_KEY=insecure' });
  const deploys = (directory: string, SECRET_KEY?: string, BUILD?: string) => {
    for (const [name, value] of Object.entries({ SECRET_KEY, BUILD })) vi.stubEnv(name, value);
    team.enter(directory);
    return team.deploy();
  };
  expect([await deploys('ann', 'live', '1'), await deploys('bob', 'live', '2')]).toEqual([0, 0]);
  expect(await team.user.rollBack()).toBe(0);
  await expect(deploys('bob', undefined, '3')).rejects.toThrow('--accept lost-variable:SECRET_KEY');
  await expect(deploys('bob', 'live')).rejects.toThrow('--accept default-value:BUILD');
  expect(await deploys('ann', 'rotated', '3')).toBe(0);
  await expect(deploys('bob', 'live', '4')).rejects.toThrow('--accept values-of-other-checkout:SECRET_KEY:');
  await expect(team.user.rollBack()).rejects.toThrow('pass --accept earlier-secret:SECRET_KEY, or');
});

test('another checkout adds no line of its own env_file unasked', async () => {
  const team = await cloned({ env_file: '.env' });
  for (const env of ['A=1', 'A=1\nB=1']) {
    team.enter('ann', { '.env': env });
    expect(await team.deploy()).toBe(0);
  }
  team.enter('bob', { '.env': 'A=1\nB=1\nAUTH_DISABLED=1' });
  await expect(team.deploy()).rejects.toThrow('--accept values-of-other-checkout:AUTH_DISABLED:2');
});

test('a read-only directory keeps the ignored files that a clone lacks, and no clone replaces a key', async () => {
  const team = await cloned({ volumes: ['./conf:/conf:ro'] }, { '.gitignore': '*.key', 'conf/app.conf': 'one' });
  vi.stubEnv('CI', 'true');
  const texts = () => {
    const secret = team.user.cluster.list(resources.secrets).find(({ metadata }) => metadata.name.endsWith('.private'));
    return Object.values(secret.data).map(atob);
  };
  team.enter('ann', { 'conf/a.key': 'live' });
  await team.deploy({}, undefined, 'ann');
  team.enter('bob');
  expect([await team.deploy(), team.user.started]).toEqual([0, []]);
  team.enter('bob', { 'conf/app.conf': 'two' });
  expect([await team.deploy(), texts()]).toEqual([0, ['live', 'two']]);
  expect([await team.user.rollBack(), texts()]).toEqual([0, ['live', 'one']]);
  team.enter('bob', { 'conf/a.key': 'development' });
  await expect(team.deploy({}, undefined, 'bob')).rejects.toThrow('--accept values-of-other-user:/conf/a.key:');
  team.enter('ann', { 'conf/a.key': 'rotated' });
  await team.deploy({}, undefined, 'ann');
  await expect(team.user.rollBack()).rejects.toThrow('--accept earlier-secret:a.key');
});

test('a secret in the label of a middleware needs an acceptance', async () => {
  const labels = {
    'traefik.http.routers.web.rule': 'Host(`a.test`)',
    'traefik.http.routers.web.middlewares': 'mark',
    'traefik.http.middlewares.mark.headers.customrequestheaders.X-Proxy': '$PROXY_TOKEN',
  };
  const team = await cloned({ labels, expose: [80] }, { '.env': 'PROXY_TOKEN=hunter2' });
  await expect(team.deploy()).rejects.toThrow('--accept file-danger:readable-value:mark');
});
