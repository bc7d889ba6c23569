import { type ReactElement, useMemo, useState } from 'react';
import type { Application } from '../model/applications.ts';
import { withStacks } from '../model/stacks.ts';
import { Empty, Loading, noticeOf } from '../shell/notice.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { ApplicationDetail } from './application-detail.tsx';
import { ApplicationList } from './application-list.tsx';
import { useApplications } from './use-applications.ts';

const StackDetail = onDemand('the stack', async () => (await import('./stack-detail.tsx')).StackDetail);

/** Lists the stacks, and the other workloads by their top-level objects. */
export function ApplicationsView({ routing }: { readonly routing: Routing }): ReactElement {
  const { applications, isLoading, pods } = useApplications();
  const [searchText, setSearchText] = useState('');
  const entries = useMemo(() => withStacks(applications), [applications]);
  const notice = noticeOf('pods', pods);
  const chosen = chosenAmong(applications, routing.route.chosen);
  if (chosen !== undefined)
    return (
      <ApplicationDetail
        key={chosen.application.object.metadata.uid}
        summary={chosen.application}
        podName={chosen.podName}
        routing={routing}
      />
    );
  const stack = entries.find(
    ({ kind, name, namespace }) => [kind, namespace, name].join() === routing.route.chosen.join(),
  );
  if (stack?.kind === 'stacks')
    return <StackDetail key={routing.route.chosen.join()} stack={stack} routing={routing} />;
  const [, , sought] = routing.route.chosen;
  if (notice !== undefined && (applications.length === 0 || sought !== undefined)) return notice;
  if (sought !== undefined)
    return isLoading ? (
      <Loading what={sought} />
    ) : (
      <Empty title={`${sought} does not exist`}>
        <p>
          It may have been deleted. <a href={routing.href({ chosen: [] })}>All applications</a>
        </p>
      </Empty>
    );
  if (applications.length === 0)
    return (
      <Empty title="No applications yet">
        <p>
          <a href={routing.href({ view: 'editor', chosen: [] })}>Paste a manifest or a Compose file</a>, or run{' '}
          <code>berth apply -f FILE</code>.
        </p>
      </Empty>
    );
  const text = searchText.trim().toLowerCase();
  const shown = entries.filter((entry) =>
    [entry, ...(entry.kind === 'stacks' ? entry.services : [])]
      .flatMap(({ images, name }) => [name, ...images])
      .some((each) => each.toLowerCase().includes(text)),
  );
  return (
    <>
      <header className="opening">
        <h1>{summaryOf(entries)}</h1>
        <div className="tools">
          <input
            type="search"
            aria-label="Find applications"
            placeholder="Find a name or image"
            value={searchText}
            onChange={(event) => setSearchText(event.currentTarget.value)}
          />
        </div>
      </header>
      {Map.groupBy(shown, ({ namespace }) => namespace)
        .entries()
        .map(([namespace, inside]) => (
          <section className="namespace-part" key={namespace} aria-label={namespace}>
            <h2>{namespace}</h2>
            <ApplicationList applications={inside} routing={routing} />
          </section>
        ))
        .toArray()}
    </>
  );
}

function summaryOf(applications: readonly Pick<Application, 'health'>[]): string {
  const unhealthy = applications.filter(({ health }) => health === 'bad' || health === 'unknown').length;
  const all = `${applications.length.toLocaleString('en')} application${applications.length === 1 ? '' : 's'}`;
  return unhealthy === 0 ? `${all}, all healthy` : `${all}, ${unhealthy} unhealthy`;
}

/** Finds an application by its own name or by the name of one of its pods. */
function chosenAmong(
  applications: readonly Application[],
  [kind, namespace, name, podName]: readonly string[],
): { readonly application: Application; readonly podName: string | undefined } | undefined {
  if (name === undefined) return undefined;
  const own = applications.find((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  if (own !== undefined) return { application: own, podName: kind === 'pods' ? name : podName };
  if (kind !== 'pods') return undefined;
  const owner = applications.find(
    (each) => each.namespace === namespace && each.replicas.some((replica) => replica.name === name),
  );
  return owner === undefined ? undefined : { application: owner, podName: name };
}
