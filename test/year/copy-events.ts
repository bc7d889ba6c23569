// Previews and image updates, which run on a copy of the stack.

import type { Order } from '../long/shop/order-client.ts';
import { patchProxyImage } from './images.ts';
import { remedyIn } from './messages.ts';
import { compareSite, recoveryMsMax, type Scene } from './scene.ts';
import { siteHost } from './site.ts';

const previewDomain = `preview.${siteHost}`;

/** docs/reference/previews.md. The colleague's checkout has another version, and the preview has production's orders. */
export async function startPreview(scene: Scene, name = `pr-${scene.nextNumber()}`): Promise<string> {
  const { load, operator, site, team } = scene;
  const [version, key] = [scene.nextNumber(), load.acknowledged.at(-1)?.key];
  await team.colleague.pull();
  await team.colleague.shell(`echo '{"version": ${version}}' >app/release.json`);
  const result = await operator
    .run(`berth stack preview orders ${name} --domain ${previewDomain} --real-data`, team.colleague)
    .finally(() => team.colleague.shell('git checkout --quiet app/release.json'));
  const password = (await operator.run('berth stack previews orders --password', team.colleague)).output.trim();
  const preview = site.preview(`${name}.${previewDomain}`, password);
  const { webVersion } = await preview.facts(recoveryMsMax);
  const hasOrder = (await preview.read<readonly Order[]>('/orders'))?.some(([each]) => each === key);
  // The check that follows every event fails if production has this file.
  await preview.upload(0.25);
  const withWrongPassword = await site.preview(`${name}.${previewDomain}`, 'wrong').read('/orders', 0);
  operator.compare(
    result,
    { webVersion: version, hasOrder: true, withWrongPassword: undefined },
    { webVersion, hasOrder, withWrongPassword },
  );
  return name;
}

export async function removePreview({ operator, team }: Scene, name: string): Promise<void> {
  const result = await operator.run(`berth stack preview orders ${name} --rm`, team.colleague);
  const previews = (await operator.run('berth stack previews orders')).output.trim();
  operator.compare(result, { previews: 'orders has no previews' }, { previews });
}

/** docs/reference/image-updates.md. The check must leave production on its image. */
export async function publishImage(scene: Scene): Promise<string> {
  const { operator, project, registry } = scene;
  await operator.run('berth stack updates watch orders proxy');
  await patchProxyImage(registry, project.settings.proxyTag);
  await compareSite(scene, await operator.run('berth stack updates check orders'));
  return (await operator.attempt('berth status')).output;
}

export async function deployUpdate(scene: Scene, status: string): Promise<void> {
  const { operator, project } = scene;
  project.patchedTags.add(project.settings.proxyTag);
  await compareSite(scene, await operator.run(remedyIn(status, /has passed its rehearsal/)));
}
