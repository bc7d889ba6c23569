import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { imageForms } from '../../../test/support/image-forms.ts';
import { releaseChanges } from '../src/page/model/release-changes.ts';

function release(services: object) {
  const { stack } = convert(JSON.stringify({ services }));
  const objects = [...stack.shared, ...stack.services.map(({ workload }) => workload)];
  return { content: { objects: JSON.parse(JSON.stringify(objects)), dataFrom: {} } };
}

const web = { image: 'example.com/team/web:1', restart: 'always', expose: [80] };

test.each([
  [{ web }, []],
  [{ web: { ...web, image: 'example.com/team/web:2', environment: { A: 'b' } } }, ['web: image web:2,environment']],
  [{ web: { ...web, deploy: { replicas: 2 } } }, ['web: replicas']],
  [{ web: { ...web, working_dir: '/app' } }, ['web: other settings']],
  [{ site: web }, ['site: added', 'web: removed']],
])('a release with the services %j has the changes %j', (services, expected) => {
  const changes = releaseChanges(release(services), release({ web }));
  expect(changes?.map(({ reasons, service }) => `${service}: ${reasons}`)).toEqual(expected);
});

test('the changes are unknown if the earlier release cannot be read', () => {
  expect(releaseChanges(release({ web }), { content: undefined })).toBeUndefined();
});

test.each(imageForms)('the new image $image is shown without its registry', ({ digest, image, tag }) => {
  const [change] = releaseChanges(release({ web: { ...web, image } }), release({ web })) ?? [];
  expect(change?.reasons).toEqual([`image web${tag ? `:${tag}` : ''}${digest ? '@sha256:1234abcd1234' : ''}`]);
});
