import { render } from 'preact';
import { App } from './App';
import { answerWith } from './api/client';
import { invent } from './demo/cluster';
import { start } from './state';
import './style/base.css';
import './style/ring.css';
import './style/page.css';
import './style/views.css';

// ?demo=12x256 shows an invented cluster of 12 nodes and 256 arcs, without a server. &down=n3,n7 fails nodes.
const parameters = new URLSearchParams(location.search);
const demo = parameters.get('demo');
if (demo !== null) answerWith(invent(demo, parameters.get('down')?.split(',')));

render(<App />, document.getElementById('app')!);
await start(demo === null);
