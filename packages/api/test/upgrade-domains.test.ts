import { kinds } from '@berth/api';
import { expect, test } from 'vitest';
import { createErrors } from '../../../test/support/api/created-object.ts';
import { container } from '../../../test/support/api/sample-specs.ts';

test.each(['Deployment', 'StatefulSet', 'DaemonSet'])(
  'the upgrade domains of a %s are defined by a node label',
  (name) => {
    const kind = kinds.find((each) => each.kind === name);
    if (kind === undefined) throw new Error(`there is no kind ${name}`);
    const template = { metadata: { labels: { app: 'web' } }, spec: { containers: [container] } };
    const spec = {
      selector: { matchLabels: { app: 'web' } },
      template,
      ...(name === 'StatefulSet' && { serviceName: '' }),
    };
    const errors = (value: string, annotation = 'berth.dev/upgrade-domains') =>
      createErrors(kind, {
        metadata: { name: 'web', namespace: 'default', annotations: { [annotation]: value } },
        spec,
      });
    expect(errors('topology.kubernetes.io/zone')).toEqual([]);
    expect(errors('yes', 'berth.dev/auto-rollback').join()).toContain('must be "true", "false", or a time');
    expect(errors('my zone').join('\n')).toMatch(
      /^metadata\.annotations\[berth\.dev\/upgrade-domains\]: .*"my zone": must be a node label key, e\.g\./,
    );
  },
);
