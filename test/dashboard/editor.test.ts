// Requires: chromium

import type { Deployment, Secret } from '@berth/api';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectLayout } from './support/layout.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { readYaml, replaceInYaml, reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard();
const deployments = '/apis/apps/v1/namespaces/shop/deployments';

const get = <T>(path: string): Promise<T> => dashboard().send<T>({ path });
const create = (path: string, body: object): Promise<unknown> => dashboard().send({ method: 'POST', path, body });
const patch = (path: string, body: object): Promise<unknown> =>
  dashboard().send({ method: 'PATCH', path, body, headers: { 'content-type': 'application/merge-patch+json' } });
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();
const shows = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
const goTo = (page: Page, route: string): Promise<unknown> => page.evaluate(`location.hash = ${JSON.stringify(route)}`);
/** Chromium also logs every 4xx response. */
const unexpected = (errors: readonly string[]): readonly string[] =>
  errors.filter((text) => !text.startsWith('Failed to load resource'));

/** A server runs plans at low priority, so they are slow on a busy machine. */
const planTimeoutMs = 180_000;

const blog = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: blog
spec:
  replicas: 2
  selector:
    matchLabels: {app: blog}
  template:
    metadata:
      labels: {app: blog}
    spec:
      securityContext:
        runAsUser: 1000
      terminationGracePeriodSeconds: 9007199254740993
      containers:
        - name: blog
          image: blog:1
`;

test(
  'an edit user sees problems on their lines, gets a plan, deploys, and resolves a conflict',
  async () => {
    const { page, pageErrors } = await dashboard().open('#/editor', { as: 'edit' });
    await setYaml(page, blog.replace('replicas: 2', 'replicas: two').replace('image:', 'imgae:'));
    await shows(page, /Line 6 spec.replicas: expected an integer, got a string/);
    await shows(page, /Line 18 unknown field .*imgae; did you mean image\?/);
    await expectAccessible(page, 'problems');
    await setYaml(page, `${blog.replace('replicas: 2', 'replicas: -2')}          `);
    await page.keyboard.type('imagePullP');
    await page.getByRole('option', { name: /imagePullPolicy/ }).click();
    await page.keyboard.insertText('Always');
    await page.keyboard.press('Shift+Tab');
    expect(await page.locator('button:focus').textContent()).toBe('Discard');
    await press(page, 'Review');
    await shows(page, /Line 6 spec.replicas: Invalid value: -2/);
    await goTo(page, '#/applications?namespace=shop');
    await page.getByRole('link', { name: /^worker/ }).waitFor();
    await page.goBack();
    await replaceInYaml(page, 'replicas: -2', 'replicas: 2');
    await press(page, 'Review');
    await shows(page, /No check failed\. Checked: .*routes/);
    await shows(page, /placement is not judged/);
    await expectLayout(page, 'plan');
    await press(page, 'Apply');
    await page.getByRole('link', { name: 'Open application blog' }).click();
    await page.waitForURL(/applications\/deployments\/shop\/blog/);

    await goTo(page, '#/editor/deployments.apps/shop/blog?namespace=shop');
    await replaceInYaml(page, 'replicas: 2', 'replicas: 3');
    await replaceInYaml(page, 'blog:1', 'blog:2');
    await patch(`${deployments}/blog`, {
      metadata: { annotations: { 'meta.helm.sh/release-name': 'site' } },
      spec: { replicas: 5 },
    });
    await press(page, 'Review');
    await page.getByRole('radio', { name: /Keep their value/ }).check();
    await shows(page, /admin.* changed Deployment blog/);
    await expectAccessible(page, 'conflict');
    await press(page, 'Continue');
    await shows(page, 'Helm manages this object (release site)');
    await expectAccessible(page, 'review');
    await dashboard().advance('30s');
    await press(page, 'Apply');
    await press(page, 'Back to the editor');
    expect(await readYaml(page)).toContain('terminationGracePeriodSeconds: 9007199254740993');
    expect((await get<Deployment>(`${deployments}/blog`)).spec).toMatchObject({
      replicas: 5,
      template: { spec: { containers: [{ image: 'blog:2', imagePullPolicy: 'Always' }] } },
    });
    expect(unexpected(pageErrors)).toEqual([]);
  },
  planTimeoutMs,
);

test('the values of a Secret are hidden until asked for, and saving keeps them', async () => {
  const path = '/api/v1/namespaces/shop/secrets';
  await create(path, { metadata: { name: 'login' }, stringData: { user: 'ann', password: 'opensesame' } });
  const { page } = await dashboard().open('#/editor/secrets/shop/login', { width: 360, colorScheme: 'dark' });
  await replaceInYaml(page, 'user: (hidden)', 'user: Summer2027ab');
  await expectAccessible(page, 'secret-narrow');
  await press(page, 'Review');
  await shows(page, 'user: (hidden, changed)');
  expect(await page.getByText(new RegExp(`opensesame|${btoa('opensesame')}`)).count()).toBe(0);
  await press(page, 'Apply');
  await press(page, 'Back to the editor');
  expect((await get<Secret>(`${path}/login`)).data).toEqual({
    user: btoa('Summer2027ab'),
    password: btoa('opensesame'),
  });
  await press(page, 'Show values');
  await shows(page, 'password: opensesame');

  // A draft comes back with its values hidden, also if it cannot be read.
  const leaveAndReturn = async (): Promise<void> => {
    await shows(page, 'Not applied yet');
    await goTo(page, '#/timeline');
    await shows(page, 'Change history');
    await page.goBack();
  };
  await replaceInYaml(page, 'Summer2027ab', 'Winter2028cd');
  await leaveAndReturn();
  expect(await readYaml(page)).toMatch(
    /password: \(hidden\)\n +user: Winter2028cd|user: Winter2028cd\n +password: \(hidden\)/,
  );
  await press(page, 'Show values');
  await replaceInYaml(page, 'Winter2028cd', '[');
  await leaveAndReturn();
  await shows(page, 'Your unsaved text may show Secret values');
  expect(await page.content()).not.toContain('opensesame');
});

const widgets = `apiVersion: example.com/v1
kind: Widget
metadata: {name: one, namespace: lab}
spec: {size: 1}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: example.com/v1, kind: Widget, metadata: {name: two, namespace: lab}, spec: {size: big}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: lab}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, required: [size], properties: {size: {type: integer}}}
`;

test('a file brings its own namespace and definition, and a partial failure says what was applied', async () => {
  const { page } = await dashboard().open('#/editor');
  const buffer = Buffer.from(`\ufeff${widgets.replaceAll('\n', '\r\n')}`);
  await page.locator('input[type=file]').setInputFiles({ name: 'lab.yaml', mimeType: 'text/yaml', buffer });
  await shows(page, 'Not applied yet');
  await press(page, 'Review');
  await press(page, 'Apply');
  await shows(page, 'Applied 3 of 4 objects');
  await shows(page, 'Widget lab/one created');
  await expectAccessible(page, 'partial');
  await press(page, 'Back to the editor');
  await shows(page, /Line 9 spec.size: /);
  await goTo(page, '#/editor/widgets.example.com/lab/one');
  await shows(page, 'Widget in lab');
  await replaceInYaml(page, 'size: 1', 'sizes: 1');
  await shows(page, 'missing required field spec.size');
});

test('a Compose file is deployed as a stack, and a second deploy removes a service', async () => {
  const { page, pageErrors } = await dashboard().open('#/editor', { as: 'edit' });
  const site = 'services:\n  site:\n    image: site:$TAG\n    volumes: [uploads:/uploads]\n';
  const volumes = 'volumes:\n  uploads:\n';
  await setYaml(page, `${site}  cache:\n    build: .\n${volumes}`);
  await shows(page, /Line 6 .*needs an image build/);
  await page.getByRole('textbox', { name: 'TAG' }).fill('7');
  await page.getByRole('textbox', { name: 'Stack name' }).fill('wiki');
  await expectAccessible(page, 'compose');
  await replaceInYaml(page, 'build: .', 'image: cache:1');
  await reviewAndApply(page);
  expect((await get<Deployment>(`${deployments}/site`)).spec.template.spec?.containers[0]?.image).toBe('site:7');
  await press(page, 'Back to the editor');
  await setYaml(page, site + volumes);
  await press(page, 'Review');
  await shows(page, 'Deployment shop/cache will be deleted');
  await press(page, 'Apply');
  await page.getByRole('link', { name: 'Open stack wiki' }).waitFor();
  // The cluster completes the release after the dialog has ended.
  await expect.poll(() => get(`${deployments}/cache`).catch(String), { timeout: 60_000 }).toContain('404');
  expect(unexpected(pageErrors)).toEqual([]);
});

test('a Compose file that gives a service other data is applied only after a confirmation', async () => {
  const { page } = await dashboard().open('#/editor', { as: 'edit' });
  const file = (volume: string, more = '') =>
    `name: blog\nservices:\n  store:\n    image: postgres:17\n    volumes: [${volume}:/data]\n${more}volumes:\n  ${volume}:\n`;
  await setYaml(page, file('posts'));
  await reviewAndApply(page);
  await press(page, 'Back to the editor');
  await dashboard().advance('1m');
  await setYaml(page, file('articles', '    ports: ["15432:5432"]\n'));
  await press(page, 'Review');
  await shows(page, /store gets an empty volume at \/data/);
  await shows(page, '+ volume articles');
  expect(await page.getByRole('button', { name: 'Apply', exact: true }).isDisabled()).toBe(true);
  await expectAccessible(page, 'stack-findings');
  await page.getByRole('checkbox', { name: 'This is intended' }).check();
  await press(page, 'Apply');
  await page.getByRole('link', { name: 'Open stack blog' }).waitFor();
});

test('a click on Apply is not lost when the plan arrives in the middle of it', async () => {
  const { page } = await dashboard().open('#/editor', { as: 'edit' });
  const isPressed = Promise.withResolvers<void>();
  await page.route('**/plans', async (route) => {
    await isPressed.promise;
    await route.continue();
  });
  await setYaml(page, 'name: notes\nservices:\n  notes:\n    image: notes:1\n');
  await press(page, 'Review');
  const apply = page.getByRole('button', { name: 'Apply', exact: true });
  await apply.hover();
  const pressedAt = await apply.boundingBox();
  await page.mouse.down();
  isPressed.resolve();
  await page.getByRole('progressbar', { name: 'Progress of the plan' }).waitFor({ state: 'detached' });
  expect(await apply.boundingBox()).toEqual(pressedAt);
  await page.mouse.up();
  await page.getByRole('link', { name: 'Open stack notes' }).waitFor();
});
