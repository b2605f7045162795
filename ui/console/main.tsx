import { render } from 'preact';
import { applyTheme } from '../page/theme.ts';
import { App } from './app.tsx';
import './style.css';

applyTheme();
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', applyTheme);
render(<App />, document.getElementById('page')!);
