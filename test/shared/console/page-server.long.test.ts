// The console of a server, in a browser.

import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { en } from '../../../ui/console/words/en.ts';
import { zh } from '../../../ui/console/words/zh.ts';
import { addUser, type Door, must } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { sampledInCi } from '../../support/proof.ts';
import {
  allShow,
  expectAccessible,
  follow,
  hasBrowser,
  MARKUP,
  MARKUP_SHOWN,
  PHONE,
  press,
  pressByKeyboard,
  shows,
  useBrowser,
} from './browser.ts';

const open = useBrowser();

test.runIf(hasBrowser)(
  'keys are browsed and edited by keyboard, and an edit compares before it sets',
  async () => {
    await using cluster = await ProcessCluster.start({ size: 1, flags: ['--ui-actions'] });
    await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 60_000 });
    const stored = async (key: string) => Buffer.from((await client.get(key))!.value).toString();
    await client.put('app/limits', '{"id":12345678901234567890,"max":1}');
    await client.put('app/limits', '{"id":12345678901234567890,"max":2}');
    await client.put('app/windows', 'a\r\nb');
    await client.put(Buffer.from(`app/\xff${'<img src=x>'}`, 'latin1'), Uint8Array.of(0, 255));
    await client.put(`app/${MARKUP.slice(2)}`, MARKUP);
    const page = await open(`${cluster.member(0).clientUrl}/ui#tab=data`);
    await shows(page, '.keys', 'app/');
    await pressByKeyboard(page, 'app/');
    await shows(page, '.keys', MARKUP_SHOWN.slice(2), '\\xff<img src=x>');
    await pressByKeyboard(page, 'limits');
    await shows(page, '.value', '"id": 12345678901234567890,');
    await pressByKeyboard(page, 'History');
    await shows(page, '.history', '-   "max": 1', '+   "max": 2', 'created with this version');

    await pressByKeyboard(page, 'Edit');
    await page.locator('textarea:focus').fill('mine');
    await client.put('app/limits', 'theirs');
    await pressByKeyboard(page, 'Save');
    await shows(page, '.key', 'Nothing is saved', '- theirs', '+ mine');
    expect(await stored('app/limits')).toBe('theirs');
    await expectAccessible(page);
    await pressByKeyboard(page, 'Replace the current value');
    await shows(page, '.outcome', 'saved');
    expect(await stored('app/limits')).toBe('mine');

    // A text field would drop the carriage return.
    await follow(page, /^windows/);
    await shows(page, '.value', 'a\\x0d');
    await press(page, 'Edit');
    expect(await page.locator('textarea').inputValue()).toBe('61 0d 0a 62');
    await press(page, 'Discard');
    await press(page, 'Delete');
    await press(page, 'Delete', 'dialog');
    await shows(page, '.key', 'This key does not exist.');
    await shows(page, '.changes', 'deleted');
    await press(page, 'New key');
    await page.locator('.key input').fill('');
    await press(page, 'Save');
    await shows(page, '.outcome', 'A key must not be empty.');
  },
  300_000,
);

test.runIf(hasBrowser).each(
  sampledInCi(
    [
      { w: en, options: { locale: 'en-US' } },
      { w: zh, options: { locale: 'zh-CN', ...PHONE } },
    ],
    ({ w }) => w === zh,
  ),
)(
  'a key that exists or was deleted is named, and an unsaved edit is dropped only on request: $options.locale',
  async ({ w, options }) => {
    await using cluster = await ProcessCluster.start({ size: 1, flags: ['--ui-actions'] });
    await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 60_000 });
    const stored = async (key: string) => Buffer.from((await client.get(key))!.value).toString();
    await client.put('first', 'old');
    await client.put('second', 'other');
    const page = await open(`${cluster.member(0).clientUrl}/ui#tab=data`, options);
    const asksAtUnload = () =>
      page.evaluate(`!dispatchEvent(new Event('beforeunload', { cancelable: true }))`);
    const answer = async (button: string) => {
      await shows(page, 'dialog', w.confirmDiscard);
      await press(page, button, 'dialog');
      await page.locator('dialog').waitFor({ state: 'detached' });
    };

    await press(page, w.newKey);
    await page.locator('.key input').fill('first');
    expect(await asksAtUnload()).toBe(true);
    await page.locator('textarea').fill('mine');
    await press(page, w.save);
    await shows(page, '.key', w.conflict.exists, '- old', '+ mine');
    expect(await stored('first')).toBe('old');
    await press(page, w.discard);
    await answer(w.discard);

    await follow(page, /^first/);
    await press(page, w.edit);
    expect(await asksAtUnload()).toBe(false);
    await page.locator('textarea').fill('draft');
    const address = page.url();
    const waysOut: (() => Promise<unknown>)[] = [
      () => page.goBack(),
      () => follow(page, w.tabs.cluster),
      () => follow(page, w.dismiss),
      () => press(page, w.discard),
    ];
    // A phone hides the list while a key is open.
    if (w === en)
      waysOut.push(
        () => follow(page, /^second/),
        () => press(page, w.newKey),
      );
    for (const leave of waysOut) {
      await leave();
      await answer(w.back);
      expect([await page.locator('textarea').inputValue(), page.url()]).toEqual(['draft', address]);
    }

    await client.delete('first');
    await press(page, w.save);
    await shows(page, '.key', w.conflict.deleted);
    await expectAccessible(page);
    await press(page, w.recreate);
    await shows(page, '.value', 'draft');
    expect([await stored('first'), await asksAtUnload()]).toEqual(['draft', false]);

    await press(page, w.edit);
    await page.locator('textarea').fill('dropped');
    await follow(page, w.tabs.cluster);
    await answer(w.discard);
    await page.locator('textarea').waitFor({ state: 'detached' });
    expect(page.url()).toContain('tab=cluster');
  },
  300_000,
);

test.runIf(hasBrowser)(
  'a limited user signs in, and sees only their keys',
  async () => {
    await using cluster = await ProcessCluster.start({
      size: 1,
      flags: ['--ui', '--bcrypt-cost=4'],
    });
    await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 60_000 });
    const door: Door = { way: 'gateway', endpoint: cluster.endpoints[0]! };
    const lease = await must(door, 'lease/grant', { TTL: 600 });
    await must(door, 'kv/put', { key: btoa('team/a'), lease: lease.ID });
    await client.put('secret/b', '2');
    await addUser(door, 'root');
    await addUser(door, 'ann', { permType: 'READ', key: btoa('team/'), range_end: btoa('team0') });
    await must(door, 'auth/enable');
    const page = await open(`${cluster.member(0).clientUrl}/ui/#tab=data`, PHONE);
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill('wrong');
    await page.keyboard.press('Enter');
    await shows(page, '[role=alert]', 'password');
    await expectAccessible(page);
    await page.getByLabel('Password').fill('secret');
    await page.keyboard.press('Enter');
    await shows(page, 'body', 'team/', 'read-only', 'Healthy');
    expect(await page.locator('main').textContent()).not.toMatch(/secret|New key/);
    await follow(page, 'Leases');
    await shows(page, 'td', 'team/a');
    await expectAccessible(page);
    await press(page, 'Sign out');
    await shows(page, 'h1', 'Sign in');
    expect(await page.locator('main').textContent()).not.toContain('team/');
  },
  300_000,
);

test.runIf(hasBrowser)(
  'members name a cut link, a full database, a killed member and a lost quorum',
  async () => {
    await using cluster = await ProcessCluster.start({
      hasRelays: true,
      flags: ['--ui', '--quota-backend-bytes=4000000'],
    });
    const { members, relays } = cluster;
    const pages = await Promise.all(members.map(({ clientUrl }) => open(`${clientUrl}/ui`)));
    await Promise.all(pages.map(page => shows(page, 'h1', 'Healthy: 3 of 3')));

    relays[2]!.close();
    await allShow(
      'a link cut in one direction',
      pages,
      ['LINK_ONE_WAY n1 → n3', 'LINK_ONE_WAY n2 → n3', '/dev/tcp/'],
      6000,
    );

    await members[2]!.kill();
    const survivors = pages.slice(0, 2);
    await allShow('a killed member', survivors, [
      'cannot lose another member',
      'MEMBER_UNREACHABLE n3',
      'Start the member',
    ]);
    await expectAccessible(pages[0]!);
    await shows(pages[2]!, '.old .members', 'was ');
    const other = pages[2]!.locator('.other-consoles a', { hasText: 'n1' });
    expect(await other.getAttribute('href')).toBe(`${members[0]!.clientUrl}/ui#`);

    await using client = new EtcdClient({ endpoints: [members[0]!.endpoint], deadlineMs: 60_000 });
    const fill = async () => {
      for (let i = 0; i < 1000; i++) await client.put('k', 'v'.repeat(100_000));
    };
    await expect(fill()).rejects.toThrow('database space exceeded');
    await allShow('a full database', survivors, [
      'Writes are refused: the database is full.',
      'kontiki compact',
    ]);

    await members[1]!.kill();
    await allShow('a lost quorum', pages.slice(0, 1), [
      'Unavailable: n1 reaches 1 of 3 voters',
      'NO_QUORUM',
    ]);
    await pages[0]!.reload();
    await follow(pages[0]!, 'Data');
    await shows(pages[0]!, 'main', 'Unavailable', 'No quorum has confirmed this', '98 KiB');
  },
  300_000,
);

test.runIf(hasBrowser)(
  "a draft outlasts an expired token and a proxy's error, and no other user sees it",
  async () => {
    const flags = ['--ui-actions', '--bcrypt-cost=4'];
    await using cluster = await ProcessCluster.start({ size: 1, flags });
    const door: Door = { way: 'gateway', endpoint: cluster.endpoints[0]! };
    await must(door, 'kv/put', { key: btoa('k'), value: btoa('old') });
    await addUser(door, 'root');
    await addUser(door, 'ann', { permType: 'READ', key: btoa('other') });
    await must(door, 'auth/enable');
    const page = await open(`${cluster.member(0).clientUrl}/ui#tab=data&key=${btoa('k')}`);
    const signIn = async (name: string) => {
      await page.getByLabel('User').fill(name);
      await page.getByLabel('Password').fill('secret');
      await page.keyboard.press('Enter');
      await shows(page, '.tools', name);
    };
    const expireToken = async () => {
      const { authorization } = (await page.waitForRequest('**/_api/cluster*')).headers();
      await page.route('**/_api/*', route => {
        const headers = route.request().headers();
        if (headers['authorization'] !== authorization) return route.fallback();
        return route.continue({ headers: { ...headers, authorization: 'Bearer expired.1' } });
      });
      await shows(page, 'h1', 'Sign in');
      await page.locator('textarea').waitFor({ state: 'hidden' });
    };
    await signIn('root');
    await press(page, 'Edit');
    await page.locator('textarea').fill('a long draft');
    await expireToken();
    await signIn('root');
    await page.locator('.key').waitFor();
    expect(await page.locator('textarea').count()).toBe(1);

    await page.route('**/_api/put', route => route.fulfill({ status: 504, body: 'timeout' }));
    await press(page, 'Save');
    await shows(page, '.outcome', 'Close');
    expect(await page.locator('.outcome').textContent()).toContain('may or may not have taken');
    expect(await page.locator('textarea').inputValue()).toBe('a long draft');

    await press(page, 'Sign out');
    await press(page, 'Back', 'dialog');
    expect(await page.locator('textarea').inputValue()).toBe('a long draft');

    await expireToken();
    await signIn('ann');
    await shows(page, '.key', 'You may not read this key.');
    expect(await page.locator('textarea').count()).toBe(0);
  },
  300_000,
);
