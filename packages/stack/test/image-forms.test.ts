import { templateOf } from '@berth/compose';
import { describe, expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { formsIn, imageForms, otherDigest } from '../../../test/support/image-forms.ts';
import { isTraefik } from '../../compose/src/convert/traefik-stack.ts';
import { withPodAnnotations } from '../../compose/src/convert/workloads.ts';
import type { DeployContext, LiveService } from '../src/index.ts';
import { withFoundImages } from '../src/planning/image-digests.ts';
import { registryAuth } from '../src/planning/registry-auth.ts';
import { withRecordedImages } from '../src/planning/rollback-images.ts';
import { releaseCells } from '../src/records/release-history.ts';

describe.each(imageForms)('$image', ({ digest, image, name, registry }) => {
  const converted = (keys = {}) => convert(JSON.stringify({ services: { web: { image, ...keys } } }));

  test('is built unless it has a digest', () => {
    const { stack, warnings } = converted({ build: { context: '.', args: { A: 'b' } } });
    expect(stack.builds.map((each) => each.image)).toEqual(digest ? [] : [image]);
    expect(warnings.filter((each) => /build/.test(each))).toEqual(
      digest ? [expect.stringMatching(/has a digest/)] : [],
    );
  });

  test('gets the digest that ran in a rollback, unless it has one', async () => {
    const { workload } = converted().stack.services[0] ?? expect.unreachable();
    const target = { number: 1, images: { [image]: `${name}@${otherDigest}` } };
    const request = { live: undefined, nodes: [], program: {} as never, pullSecrets: [], target };
    const { spec } = templateOf(await withRecordedImages({} as DeployContext, workload, request));
    expect(spec?.containers[0]?.image).toBe(digest ? image : `${image}@${otherDigest}`);
  });

  test('keeps the template that 0.5.0 wrote, and the history abbreviates its digest', () => {
    const { workload } = converted().stack.services[0] ?? expect.unreachable();
    const deployed = withPodAnnotations(workload, { 'berth.dev/image-id': `${image}@${digest ?? otherDigest}` });
    const found = { digests: new Map([['web', new Map(digest ? [] : [[image, [otherDigest]]])]]), newer: new Map() };
    expect(withFoundImages(workload, { workload: deployed } as LiveService, found)).toEqual(deployed);
    expect(releaseCells({ images: { [image]: '' } } as never).images).toBe(digest ? image.slice(0, -52) : image);
  });

  test('gets only the login of its registry', async () => {
    const servers = ['https://index.docker.io/v1/', 'registry.example', 'registry.example:5000', '[2001:db8::1]:5000'];
    const context = { client: { json: async () => undefined }, namespace: 'shop', stack: 'shop' };
    const program = { logins: async () => servers.map((server) => [server, { auth: 'YTpi' }] as const) };
    const auth = await registryAuth(context as unknown as DeployContext, program, [image]);
    const { auths } = JSON.parse(atob(auth?.secret.data?.['.dockerconfigjson'] ?? ''));
    expect([Object.keys(auths), auth?.images.has(image)]).toEqual([[registry ?? servers[0]], true]);
  });
});

test('Traefik is recognized by its repository, and not by the host of a registry', () => {
  const recognized = (registry: string | undefined, repository: string) =>
    formsIn(registry, repository).filter(({ image }) => isTraefik({ fields: { text: () => image } } as never)).length;
  expect([recognized(undefined, 'traefik'), recognized('mirror:5000', 'library/traefik')]).toEqual([4, 4]);
  expect([recognized('traefik:5000', 'web'), recognized(undefined, 'traefik/whoami')]).toEqual([0, 0]);
});
