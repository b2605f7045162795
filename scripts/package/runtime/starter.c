// bin/kontiki and bin/node of the self-contained build: starts the build's Node with the build's own loader and libraries.
// It is linked statically, because a dynamic loader obeys LD_PRELOAD, and Node obeys NODE_OPTIONS, before any script could
// remove them. It replaces itself by Node, so the process keeps its id.

#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// src/core/base/hidden-variables.ts removes this prefix for the commands that Kontiki runs.
#define PREFIX "_KONTIKI_HIDDEN_"
// The number of arguments that precede the caller's.
#define OWN_ARGUMENTS_MAX 10

// The variables that change how the loader, the C library or Node work.
static const char *const HIDDEN[] = {"LD_", "GLIBC_", "GCONV_", "MALLOC_", "NODE_", "OPENSSL_", "UV_"};
// A bucket may have a private certificate authority. Node sets the others for its own child processes.
static const char *const KEPT[] = {"NODE_EXTRA_CA_CERTS=", "NODE_CHANNEL_"};

#define BEGINS_WITH_ANY(text, list) begins_with_any(text, list, sizeof list / sizeof *list)

static int begins_with_any(const char *text, const char *const list[], size_t count) {
  for (size_t i = 0; i < count; i++)
    if (strncmp(text, list[i], strlen(list[i])) == 0) return 1;
  return 0;
}

[[gnu::noreturn]] static void fail(const char *action, const char *object) {
  fprintf(stderr, "kontiki: can't %s %s: %s\n", action, object, strerror(errno));
  exit(1);
}

static char *joined(const char *first, const char *second) {
  char *text;
  if (asprintf(&text, "%s%s", first, second) < 0) fail("allocate", "memory");
  return text;
}

// Removes the last name from the path, and returns that name.
static char *cut_name(char *path) {
  char *slash = strrchr(path, '/');
  if (slash == NULL) return path;
  *slash = '\0';
  return slash + 1;
}

int main(int count, char *given[]) {
  static char root[PATH_MAX];
  if (readlink("/proc/self/exe", root, sizeof root - 1) < 0) fail("read", "/proc/self/exe");
  const char *name = cut_name(root);
  cut_name(root);

  for (char **entry = environ; *entry != NULL; entry++)
    if (BEGINS_WITH_ANY(*entry, HIDDEN) && !BEGINS_WITH_ANY(*entry, KEPT)) *entry = joined(PREFIX, *entry);

  char **arguments = calloc(OWN_ARGUMENTS_MAX + count, sizeof *arguments);
  if (arguments == NULL) fail("allocate", "memory");
  char **next = arguments;
  *next++ = joined(root, "/lib/ld.so");
  *next++ = "--inhibit-cache";
  *next++ = "--library-path";
  *next++ = joined(root, "/lib");
  *next++ = joined(root, "/lib/node");
  *next++ = "--require";
  *next++ = joined(root, "/lib/exec-path.cjs");
  if (strcmp(name, "node") != 0) *next++ = joined(root, "/dist/cli/main.js");
  for (int i = 1; i < count; i++) *next++ = given[i];
  execv(arguments[0], arguments);
  fail("start", arguments[0]);
}
