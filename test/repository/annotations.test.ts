import { annotationRule, annotationTable } from '@berth/api';
import { expect, test } from 'vitest';
import { controllerAnnotations } from '../../packages/controllers/src/routes/annotations/controller-annotations.ts';
import { readCode, sourceFiles } from './source-tree.ts';

const tableFile = 'packages/api/src/annotation/annotation-table.ts';
const sources = sourceFiles()
  .filter((file) => /^packages\/[^/]+\/src\/.*\.ts$/.test(file) && !file.includes('/generated/'))
  .map((file) => ({ file, code: readCode(file) }));
/** The command line and the dashboard only display annotations, or write them as any client does. */
const acting = sources.filter(({ file }) => !/^packages\/(?:cli|compose|dashboard|simulation|stack)\//.test(file));

/** Places that look an annotation up by a key that is computed, with the reason why the table still covers them. */
const computedKeys: Readonly<Record<string, string>> = {
  'packages/api/src/annotation/annotation-changes.ts': 'applies the table',
  'packages/api/src/pod-security/baseline-checks.ts': 'rejects seccomp annotations, which have no effect',
  'packages/api/src/rollout/workload-marks.ts': 'compares the marks that it is about to write',
  'packages/api/src/autoscaling/v1/autoscaler-conversion.ts': 'loops over the autoscaling.alpha.kubernetes.io keys',
  'packages/controllers/src/routes/traefik/traefik-options.ts': 'reads the applied keys of traefikRows',
  'packages/controllers/src/volume/pending-claim.ts': 'compares the annotations that it is about to write',
  'packages/controllers/src/volume-copy/request-results.ts': 'ends the requests for moves and failovers',
  'packages/registry/src/admission/namespace-seal.ts': 'compares the two annotations that only servers write',
  'packages/scheduler/src/pod/scheduling-view.ts': 'copies the keys in schedulingAnnotations',
};

/** Removes the text of messages such as `metadata.annotations[${key}]`. */
function withoutFieldPaths(code: string): string {
  return code.replaceAll(/annotations\[(?:'?\$\{|")[^\]]*\]/g, '');
}

/** The expressions by which a file looks annotations up: `annotations[KEY]`, or `{ [KEY]: x } = annotations`. */
function lookups(code: string): readonly string[] {
  const aliases = [...code.matchAll(/\bannotations: (\w+) = |const (\w+) = [\w.?]+\.annotations\b(?!\?\.\[|\[)/g)];
  const map = `\\b(?:${['annotations', ...aliases.map((match) => match[1] ?? match[2])].join('|')})`;
  const indexed = [...code.matchAll(new RegExp(`${map}(?:\\?\\.)?\\[([^\\]]+)\\]`, 'g'))].map(([, key = '']) => key);
  const patterns = [...code.matchAll(new RegExp(`const \\{([^=]*)\\} = [\\w.?]*${map}\\b`, 'g'))];
  return [
    ...indexed,
    ...patterns.flatMap(([, names = '']) => [...names.matchAll(/\[(\w+)\]/g)].map(([, key = '']) => key)),
  ];
}

/** Returns the key, or its fixed prefix, that an expression evaluates to, or undefined if it is computed. */
function resolve(expression: string, code: string): string | undefined {
  const literal = /^['`]([^'`$]+)/.exec(expression)?.[1];
  if (literal !== undefined) return literal;
  const name = /^(?:`\$\{)?(\w+)/.exec(expression)?.[1];
  const definition = `(?:const ${name}(?:: string)? =\\s*|function ${name}\\([^)]*\\): string \\{\\s*return )(.+);`;
  const exported = (each: { readonly code: string }) => new RegExp(`export ${definition}`).exec(each.code)?.[1];
  const found = new RegExp(definition).exec(code)?.[1] ?? sources.map(exported).find((value) => value !== undefined);
  return found === undefined ? undefined : resolve(found, code);
}

/** The annotations of other ingress controllers have a table of their own. */
function isListed(key: string): boolean {
  return annotationRule(key) !== undefined || controllerAnnotations.some((row) => [key, `${key}*`].includes(row.key));
}

test('the scan finds every way in which the sources look an annotation up', () => {
  const code = `
    const a = 'x.dev/a';
    function keyOf(name: string): string { return \`x.dev/\${name}\`;
    }
    const notes = pod.metadata.annotations;
    const { [a]: dropped, ...rest } = metadata.annotations ?? {};
    use(metadata.annotations?.['x.dev/b'], annotations[keyOf(name)], notes[unknown]);`;
  expect(lookups(code).map((key) => resolve(key, code))).toEqual(['x.dev/b', 'x.dev/', undefined, 'x.dev/a']);
});

test(`servers, controllers, the scheduler and agents read only the annotations in ${tableFile}`, () => {
  const unlisted = acting.flatMap(({ code, file }) =>
    lookups(withoutFieldPaths(code)).flatMap((expression) => {
      const key = resolve(expression, code);
      const isCovered = key === undefined ? Object.hasOwn(computedKeys, file) : isListed(key);
      return isCovered ? [] : [`${file}: ${key ?? expression}`];
    }),
  );
  expect(unlisted).toEqual([]);
});

test(`every annotation of berth.dev that Berth writes is in ${tableFile}, so writing it causes no warning`, () => {
  const constants = sources.flatMap(({ code }) => [
    ...code.matchAll(/[aA]nnotation(?:: string)? = '([^']*berth\.dev\/[^']*)'/g),
  ]);
  expect(constants.map(([, key = '']) => key).filter((key) => annotationRule(key) === undefined)).toEqual([]);
});

test('every annotation in the table is used by the sources, and is listed once', () => {
  const keys = Object.values(annotationTable).flatMap((rules) => rules.map(({ key }) => key));
  expect(keys.filter((key) => !sources.some(({ code, file }) => file !== tableFile && code.includes(key)))).toEqual([]);
  expect(keys).toEqual([...new Set(keys)]);
});
