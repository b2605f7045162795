import DefaultTheme from 'vitepress/theme';
// After the default theme, so that these rules win.
import './style.css';

export default DefaultTheme;
