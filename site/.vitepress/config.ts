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
      page('入门', '/zh/guide/learn'),
      page('全部页面（英文）', '/contents'),
      playground('演练场'),
    ],
    sidebar: [
      {
        text: 'Raft',
        items: [
          page('学习 Raft', '/zh/guide/learn'),
          page('论文规则与代码（英文）', '/internals/figure-2'),
          page('演练场（英文）', '/guide/playground'),
          page('实验：测试你自己的 Raft', '/zh/guide/lab'),
          page('实验第 3 部分：键值服务', '/zh/guide/lab-service'),
        ],
      },
      { text: '键值服务', items: [page('服务器入门', '/zh/operate/server')] },
      {
        text: '在程序中使用',
        items: [
          page('自定义状态机', '/zh/guide/own-state-machine'),
          page('多副本 SQLite（英文）', '/guide/sqlite'),
          page('服务中的任务与锁', '/zh/guide/join'),
        ],
      },
      { text: '不改代码的应用', items: [page('kontiki run（英文）', '/guide/existing-app')] },
      {
        text: '运维',
        items: [
          page('保证（英文）', '/reference/guarantees'),
          page('部署（英文）', '/operate/deploy'),
          page('故障排查（英文）', '/operate/troubleshooting'),
        ],
      },
      { text: '参考', items: [page('全部页面（英文）', '/contents#reference')] },
      { text: '内部实现', items: [page('架构（英文）', '/architecture')] },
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
    'Raft for TypeScript: a key-value service with the API of etcd, and state machines, replicated SQLite, cron jobs and locks for a Node service.',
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
      page('Raft', '/guide/learn'),
      page('Server', '/operate/server'),
      page('Library', '/guide/own-state-machine'),
      page('kontiki run', '/guide/existing-image'),
      page('Operation', '/operate/deploy'),
      page('Reference', '/reference/glossary'),
      page('Internals', '/architecture'),
      playground('Playground'),
    ],
    sidebar: sidebars(),
  },
});
