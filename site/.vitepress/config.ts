// The site of the docs. scripts/site.mjs puts its pages together in pages/.

import { defineConfig } from 'vitepress';
import { page, sidebars } from './contents.ts';
import { repositoryLinks } from './repository-links.ts';
import { tokenize } from './search.ts';
import { tableLabels } from './table-labels.ts';

/** GitHub's anchors, which the docs link to. VitePress would turn punctuation into hyphens. */
const slugify = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\d _-]/gu, '')
    .replaceAll(' ', '-');

/** The playground is an application of its own, so the target keeps VitePress's router from handling the link. */
const playground = (text: string) => ({ ...page(text, '/playground/'), target: '_self' });

const CHINESE = {
  label: '简体中文',
  lang: 'zh-CN',
  themeConfig: {
    nav: [
      page('入门', '/zh/guide/join'),
      page('全部页面（英文）', '/contents'),
      playground('演练场'),
    ],
    sidebar: [
      {
        text: '入门',
        items: [
          page('多副本 SQLite（英文）', '/guide/sqlite'),
          page('服务中的任务与锁', '/zh/guide/join'),
          page('自定义状态机', '/zh/guide/own-state-machine'),
          page('服务器', '/zh/operate/server'),
          page('学习 Raft', '/zh/guide/learn'),
          page('实验：测试你自己的 Raft', '/zh/guide/lab'),
          page('实验第 3 部分：键值服务', '/zh/guide/lab-service'),
          page('全部页面（英文）', '/contents'),
        ],
      },
    ],
    outline: { label: '本页内容' },
    docFooter: { prev: '上一页', next: '下一页' },
    sidebarMenuLabel: '目录',
  },
};

const CHINESE_SEARCH = {
  button: { buttonText: '搜索', buttonAriaLabel: '搜索' },
  modal: {
    displayDetails: '显示详情',
    resetButtonTitle: '清除',
    backButtonTitle: '关闭搜索',
    noResultsText: '中文页面中没有找到',
    footer: { selectText: '选择', navigateText: '切换', closeText: '关闭' },
  },
};

export default defineConfig({
  title: 'Kontiki',
  description:
    'Raft for TypeScript: replicated SQLite, state machines, cron jobs and locks for a Node service, and a key-value server with the API of etcd.',
  base: process.env['KONTIKI_SITE_BASE'] ?? '/',
  srcDir: 'pages',
  srcExclude: ['public/**'],
  cleanUrls: true,
  // One file for the sidebars, in place of a copy in each page.
  metaChunk: true,
  markdown: {
    config: markdown => void markdown.use(repositoryLinks).use(tableLabels),
    // Bare URLs in the docs are settings, such as the server's default address.
    linkify: false,
    anchor: { slugify },
  },
  locales: { root: { label: 'English', lang: 'en' }, zh: CHINESE },
  themeConfig: {
    search: {
      provider: 'local',
      options: {
        miniSearch: { options: { tokenize } },
        locales: { zh: { translations: CHINESE_SEARCH } },
      },
    },
    // Few pages are translated, so the language menu leads to the home page.
    i18nRouting: false,
    nav: [
      page('SQLite', '/guide/sqlite'),
      page('Jobs', '/guide/join'),
      page('State machine', '/guide/own-state-machine'),
      page('Server', '/operate/server'),
      page('Reference', '/reference/join-cluster'),
      page('Internals', '/architecture'),
      playground('Playground'),
    ],
    sidebar: sidebars(),
  },
});
