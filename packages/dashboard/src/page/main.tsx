import { createRoot } from 'react-dom/client';
import { App } from './shell/app.tsx';

const page = document.getElementById('page');
if (page === null) throw new Error('the document has no #page element');
createRoot(page).render(<App />);

// Retry failed stylesheets: browsers abort requests when a network interface appears, and each local pod adds one.
addEventListener('load', () => {
  for (const link of document.querySelectorAll<HTMLLinkElement>('link[rel="stylesheet"]'))
    if (link.sheet === null) link.replaceWith(link.cloneNode());
});
