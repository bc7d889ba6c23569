import type { Deployment, Secret } from '@berth/api';
import { isServerCommand } from '@berth/api/databases';
import { variablesOf, withInlineValues } from '@berth/stack';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

function converted(service: object, variables: Readonly<Record<string, string>>, top = {}) {
  const file = JSON.stringify({ services: { web: { image: 'web', restart: 'always', ...service } }, ...top });
  const texts = { 'compose.yaml': file, 'web.env': 'FROM_FILE=hunter2' };
  const [hidden, plain] = [false, true].map((lacksPrivateValues) => {
    const { errors, find, stack } = convert(texts, { variables, cluster: { lacksPrivateValues } });
    expect(errors).toEqual([]);
    const { template } = find<Deployment>('Deployment', 'web').spec;
    const shown = JSON.stringify([template, stack.shared.filter(({ kind }) => kind !== 'Secret')]);
    return { container: template.spec?.containers[0] ?? { name: '' }, find, shared: stack.shared, shown, template };
  });
  return { ...(hidden as NonNullable<typeof hidden>), plain: plain?.container };
}

test('only the variables that the Compose file itself gives stay in the template', () => {
  const environment = { MODE: 'a$$b', DEFAULT: '${UNSET:-1}', URL: 'db://u:${KEY}@db', KEY: null, 'A:B': '$KEY' };
  const { container, shared, shown } = converted({ environment, env_file: 'web.env' }, { KEY: 'hunter2$(MODE)' });
  expect(shown).not.toContain('hunter');
  expect(Object.fromEntries(variablesOf(container, shared))).toEqual({
    MODE: { value: 'a$b', isSecret: false },
    DEFAULT: { value: '1', isSecret: false },
    FROM_FILE: { value: 'hunter2', isSecret: true },
    URL: { value: 'db://u:hunter2$(MODE)@db', isSecret: true },
    KEY: { value: 'hunter2$(MODE)', isSecret: true },
    'A:B': { value: 'hunter2$(MODE)', isSecret: true },
  });
});

test.each([
  'hunter2',
  'hunter2 --hunter3',
  '"hunter2 hunter3"',
  'hun\\ter2',
  '$$hunter2$',
  '$(hunter2)',
  'hunter2; exec ',
])('commands, checks and hooks get %s unchanged, and do not show it', (KEY) => {
  const service = {
    entrypoint: ['sh', '-c', 'echo $$$KEY; exec app $$(date) $$$$ ${KEY}'],
    command: 'app --key=${KEY} -v $KEY',
    healthcheck: { test: ['CMD-SHELL', 'check $$HOME', '${KEY}'] },
    post_start: [{ command: 'begin $KEY' }],
    pre_stop: [{ command: ['end', '$KEY'] }],
  };
  const { container, plain, shared, shown } = converted(service, { KEY });
  expect(shown).not.toMatch(/hun|ter\d/);
  expect(withInlineValues(container, shared)).toEqual({ ...plain, env: [] });
});

test('a command keeps what the file says, so that its server is recognized', () => {
  const { container } = converted({ command: 'sh -c "wait $HOST; exec postgres -c x=$KEY"' }, { HOST: 'a', KEY: 'b' });
  expect(container.args).toEqual(['sh', '-c', 'wait $(BERTH_VALUE_1_HOST); exec postgres -c x=$(BERTH_VALUE_2_KEY)']);
  expect(isServerCommand(converted({ command: '$FLAGS' }, { FLAGS: '-c x=1' }).container)).toBe(true);
  expect(isServerCommand(converted({ command: 'pg_dump $FLAGS' }, { FLAGS: '-c' }).container)).toBe(false);
});

test('labels, backup hooks and configs do not show a variable, unless the label is a setting', () => {
  const labels = ['widget.key=$KEY', 'pre-backup.berth.dev/web=["dump", "-p$KEY"]', 'prometheus.io/port=$PORT'];
  const configs = { inline: { content: 'key=$KEY' }, whole: { environment: 'KEY' }, open: { content: 'a=1' } };
  const service = { labels, configs: Object.keys(configs) };
  const { find, shown, template } = converted(service, { KEY: 'hunter2', PORT: '90' }, { configs });
  expect(shown).not.toMatch(/hunter/);
  expect(shown).toContain('a=1');
  expect(template.metadata?.annotations).toMatchObject({ 'widget.key': '***', 'prometheus.io/port': '90' });
  expect(Object.values(find<Secret>('Secret', 'web.variables').data ?? {}).map(atob)).toEqual(['dump', '-phunter2']);
  expect(find<Secret>('Secret', 'inline.private').data).toEqual({ inline: btoa('key=hunter2') });
});
