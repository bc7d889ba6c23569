import { type ComponentType, type ReactElement, useEffect, useState } from 'react';
import { ErrorBoundary } from './error-boundary.tsx';
import { Loading } from './notice.tsx';

/**
 * A component that is downloaded when it is first shown. Unlike React's `lazy`, it does not remember a failure.
 * A component with `onClose` takes no space while it loads.
 */
export function onDemand<Props extends object>(
  what: string,
  load: () => Promise<ComponentType<Props>>,
): ComponentType<Props> {
  let downloaded: ComponentType<Props> | undefined;
  // biome-ignore lint/correctness/noComponentHookFactories: like `lazy`, this is called once, when a module loads.
  function Download(props: Props): ReactElement | null {
    const [Loaded, setLoaded] = useState(() => downloaded);
    const [failure, setFailure] = useState<unknown>();
    useEffect(() => {
      load().then((component) => {
        downloaded = component;
        setLoaded(() => component);
      }, setFailure);
    }, []);
    if (failure !== undefined) throw failure;
    if (Loaded !== undefined) return <Loaded {...props} />;
    return 'onClose' in props ? null : <Loading what={what} />;
  }
  return (props: Props) => (
    <ErrorBoundary what={what} onClose={(props as { onClose?(): void }).onClose}>
      <Download {...props} />
    </ErrorBoundary>
  );
}
