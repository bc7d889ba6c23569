import type { ReactElement } from 'react';
import { useDiscovery } from '../cluster/discovery.ts';
import { whoAmI } from '../cluster/session.ts';
import { useTask } from '../cluster/use-task.ts';
import { useViewing } from '../cluster/viewing.ts';
import { noNamespace } from '../model/api-kind.ts';
import { Empty, Loading } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownView } from '../shell/when-known.tsx';
import { DeployForm } from './deploy-form.tsx';
import { ObjectEditor } from './object-editor.tsx';
import '../style/actions.css';
import '../style/editor.css';

/** Deploys pasted text, or edits the chosen object. */
export function EditorView({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment } = useViewing();
  const discovery = useDiscovery();
  const session = useTask('session', whoAmI);
  if (moment.kind === 'past')
    return (
      <Empty title="A past moment cannot be changed">
        <p>
          <a href={routing.href({ at: undefined })}>Return to the present</a> to use the editor. Unsaved text is kept.
        </p>
      </Empty>
    );
  if (discovery.state !== 'known') return <UnknownView data={discovery} what="the editor" />;
  if (session.kind === 'running') return <Loading what="the editor" />;
  const kinds = discovery.value;
  const [kindId, namespace = noNamespace, name = ''] = routing.route.chosen;
  const draftKey = JSON.stringify([session.kind === 'done' ? session.value?.user : '', ...routing.route.chosen]);
  if (kindId === undefined) return <DeployForm draftKey={draftKey} kinds={kinds} routing={routing} />;
  const kind = kinds.find(({ id }) => id === kindId);
  if (kind === undefined) return <Empty title={`The server has no kind ${kindId}`} />;
  const at = { kind, name, namespace: kind.isNamespaced ? namespace : undefined };
  return <ObjectEditor key={draftKey} draftKey={draftKey} kinds={kinds} routing={routing} {...at} />;
}
