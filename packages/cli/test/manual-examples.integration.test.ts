import type { ApiObject } from '@berth/api';
import { discover, pathOf } from '@berth/client/basics';
import { messageOf } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { blocksOf } from '../../../test/repository/markdown.ts';
import { readSource, sourceFiles } from '../../../test/repository/source-tree.ts';
import { convertFiles } from '../../../test/support/compose/converted.ts';
import { setCeiling } from '../src/drill/cluster-drill.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { parsed } from './parsed-command.ts';

// Most examples of the reference need objects or machines that the page does not create. They are checked as far as
// that is possible without those.

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());
await setCeiling(cluster.client, recordingTerminal(), { nodes: '100%', duration: '24h' });
await cluster.client.json({
  method: 'POST',
  path: '/api/v1/namespaces',
  body: { metadata: { name: 'shop', labels: { 'berth.dev/drills': 'allowed' } } },
});
const known = await discover(cluster.client);

// The examples of cli.md come from the help, whose test parses them.
const pages = sourceFiles().filter((file) => /^docs\/reference\/(?!cli\.md)/.test(file));

function commandLines(text: string, language: string): readonly string[] {
  const pattern = language === 'sh' ? /^(?:sudo |\.\/)*(berth .*)/gm : /^\$ (?:sudo |\.\/)*(berth .*)/gm;
  return [...text.replaceAll('\\\n', ' ').matchAll(pattern)].map(([, line = '']) =>
    line.replace(/ +(?:[#<>|&]|2>).*/, ''),
  );
}

function convert(text: string): void {
  const { errors } = convertFiles({
    read: (path) => new TextEncoder().encode(path === 'compose.yaml' ? text : ''),
    kindOf: (path) => (/\.\w+$/.test(path) ? 'file' : 'directory'),
    list: () => [],
  });
  if (errors.length > 0) throw new Error(errors.join('\n'));
}

async function dryRun(object: ApiObject): Promise<void> {
  const resource = known.find(({ kind }) => kind === object.kind);
  // Configuration files and the custom resources of other programs also have a kind.
  if (resource === undefined) return;
  const { namespace = 'default' } = object.metadata;
  const apply = (path: string, body: object, dryRun?: 'All') =>
    cluster.client.json({
      method: 'PATCH',
      path,
      contentType: 'application/apply-patch+yaml',
      query: { dryRun, fieldManager: 'manual', fieldValidation: 'Strict', force: true },
      body,
    });
  await apply(`/api/v1/namespaces/${namespace}`, {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  });
  await apply(pathOf(resource, namespace, object.metadata.name ?? ''), object, 'All');
}

test.each(pages)('the commands, Compose files and manifests in %s are accepted', async (page) => {
  const failures: string[] = [];
  for (const { language, line, text } of blocksOf(readSource(page)))
    try {
      for (const command of commandLines(text, language)) await parsed(command);
      if (language !== 'yaml') continue;
      if (/^services:/m.test(text)) convert(text);
      for (const document of parseAllDocuments(text)) {
        if (document.errors[0] !== undefined) throw document.errors[0];
        if (document.has('apiVersion')) await dryRun(document.toJS());
      }
    } catch (error) {
      failures.push(`line ${line}: ${messageOf(error)}`);
    }
  expect(failures.join('\n')).toBe('');
});
