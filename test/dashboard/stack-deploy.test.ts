// Requires: chromium

import type { Deployment, Secret } from '@berth/api';
import { changeSettings } from '@berth/stack';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { RegistryClient } from '../support/commands/registry-client.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard({ nodesPerDataCenter: 1 });

const blog = (version: number, more = ''): string =>
  `name: blog\nservices:\n  site:\n    image: site:${version}\n    environment: [PASSWORD=$PASSWORD, MODE=$MODE]\n${more}`;
const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });

/** Plans are slow, and have tests of their own. */
async function openDeploy(): Promise<Page> {
  const { page } = await dashboard().open('#/editor?namespace=shop');
  await page.route('**/berth/v1/plan', (route) => route.abort());
  return page;
}

test('a stack goes to its own namespace, with its stored settings, whichever namespace the header has', async () => {
  const page = await openDeploy();
  await dashboard().send({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: 'blog' } } });
  const client = new RegistryClient(dashboard().fork, { isInBackground: true });
  await changeSettings({ client, namespace: 'blog', stack: 'blog' }, async (settings) => ({
    ...settings,
    lines: 'PASSWORD=sesame\n',
  }));
  await setYaml(page, blog(1));
  await page.getByText('The stack has stored settings (version 1)').waitFor();
  expect(await page.getByLabel('PASSWORD', { exact: true }).count()).toBe(0);
  await field(page, 'MODE').fill('fast');
  await press(page, 'Review');
  const dialog = page.getByRole('dialog', { name: 'Review changes to the stack blog' });
  await dialog
    .getByText('This creates the stack blog in the namespace blog. It uses version 1 of the stored')
    .waitFor();
  await expectAccessible(page, 'stack-review');
  await press(page, 'Apply');
  await page.getByRole('link', { name: 'Open stack blog' }).click();
  await dashboard().advance('2m');
  await page.getByRole('heading', { name: /^The stack works/ }).waitFor();
  const { data } = await dashboard().send<Secret>({ path: '/api/v1/namespaces/blog/secrets/site.variables' });
  expect(data).toEqual({ PASSWORD: btoa('sesame'), MODE: btoa('fast') });
  await page.getByRole('link', { name: 'Berth home' }).click();
  await page.getByRole('region', { name: 'Stacks' }).waitFor();
});

test('the entered name and variables are kept, but not for the file of another stack', async () => {
  const page = await openDeploy();
  await setYaml(page, blog(1));
  await field(page, 'MODE').fill('slow');
  await field(page, 'Stack name').fill('blog-staging');
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Applications' }).click();
  await page.getByRole('link', { name: /^worker/ }).waitFor();
  await page.goBack();
  expect([await field(page, 'MODE').inputValue(), await field(page, 'Stack name').inputValue()]).toEqual([
    'slow',
    'blog-staging',
  ]);
  await setYaml(page, blog(1).replace('name: blog', 'name: wiki'));
  await press(page, 'Review');
  await page.getByText(/this file has the name wiki, but the stack name blog-staging/).waitFor();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
});

test('a deploy between the review and Apply leads to a new review, and lost replies to no failure', async () => {
  const [page, other] = [await openDeploy(), await openDeploy()];
  for (const [each, text] of [
    [page, blog(2)],
    [other, blog(1, '  mailer:\n    image: mailer:1\n')],
  ] as const) {
    await setYaml(each, text);
    await field(each, 'MODE').fill('fast');
  }
  await press(page, 'Review');
  await page.getByText('Its last release is 1').waitFor();
  await reviewAndApply(other);
  await dashboard().advance('2m');
  await press(page, 'Apply');
  await page.getByText('This is a new review.').waitFor();
  await page.getByText('Its last release is 2').waitFor();
  await page.getByText('− service mailer').waitFor();

  await page.route('**/stackreleases/blog.*', (route) => route.abort(), { times: 5 });
  await press(page, 'Apply');
  await page.getByRole('dialog', { name: 'Applied', exact: true }).waitFor();
  const site = await dashboard().send<Deployment>({ path: '/apis/apps/v1/namespaces/blog/deployments/site' });
  expect(site.spec.template.spec?.containers[0]?.image).toBe('site:2');
});

test('a review that has failed can be repeated, and searches for the deleted data of a new volume', async () => {
  const page = await openDeploy();
  await setYaml(page, 'name: notes\nservices:\n  db:\n    image: db:1\n    volumes: [data:/data]\nvolumes:\n  data:\n');
  const search = '**/namespaces/notes/persistentvolumeclaims/*history=true*';
  await page.route(
    '**/apis/apps/v1/deployments?*',
    (route) => route.fulfill({ status: 500, json: { message: 'broken' } }),
    { times: 1 },
  );
  await press(page, 'Review');
  await page.getByText('Nothing was applied: broken').waitFor();
  await Promise.all([page.waitForRequest(search), press(page, 'Try again')]);
  await page.getByText('This creates the stack notes').waitFor();
});
