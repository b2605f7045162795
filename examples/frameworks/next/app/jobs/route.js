import { node } from '../../kontiki.js';

export async function GET() {
  const schedules = await node.schedules.list();
  return Response.json(schedules.map(({ name }) => name));
}
