import { render } from 'preact';
import { App } from './app.tsx';
import { listenToDrops, listenToKeys } from './keys.ts';
import { recall } from './memory.ts';
import { begin } from './opening.ts';
import { type Language, speak } from './store.ts';
import { applyTheme } from './theme.ts';
import './style.css';
import './touch.css';
import './reading.css';
import './history.css';
import './phone.css';

const wished = new URLSearchParams(location.search).get('lang') ?? recall('language');
const language: Language = (wished ?? navigator.language).startsWith('zh') ? 'zh' : 'en';

applyTheme();
speak(language);
render(<App />, document.getElementById('page')!);
listenToKeys();
listenToDrops();
// Not the address of now: the step before may have written its own over it.
addEventListener('hashchange', ({ newURL }) => void begin(new URL(newURL).hash));
void begin(location.hash);
