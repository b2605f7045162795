// How a message names a node. Names need not be unique, so the id follows. A name is user text, and is quoted.

export function nodeLabel(id: number, name: string | null | undefined): string {
  const plain = `node ${id}`;
  return (name ?? plain) === plain ? plain : `${JSON.stringify(name)} (${plain})`;
}
