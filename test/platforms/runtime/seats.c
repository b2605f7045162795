// A server for images without Node. It has a file for each seat in SHOP_DATA, and listens at SHOP_PORT.
//   PUT /seats/NAME   books a seat        GET /seats   lists them as JSON
//   PUT /file/PATH    creates /PATH       GET /env     prints its environment
//   PUT /orphan       leaves an orphan that ends at once, and prints its id

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static int create(const char *path) { return close(creat(path, 0644)) == 0; }

static void list_seats(FILE *body) {
  DIR *folder = opendir(".");
  const char *separator = "";
  fputs("[", body);
  for (struct dirent *entry; (entry = readdir(folder));) {
    if (entry->d_name[0] == '.') continue;
    fprintf(body, "%s{\"id\":\"%s\"}", separator, entry->d_name);
    separator = ",";
  }
  fputs("]", body);
  closedir(folder);
}

static void leave_orphan(int client) {
  if (fork() == 0) {
    pid_t orphan = fork();
    if (orphan > 0) dprintf(client, "%d", orphan);
    _exit(0);
  }
  wait(NULL);
}

static void answer(int client, const char *request) {
  char name[256];
  int is_done = 1;
  if (sscanf(request, "PUT /seats/%255s", name) == 1 || sscanf(request, "PUT /file%255s", name) == 1) is_done = create(name);
  dprintf(client, "HTTP/1.1 %s\r\nConnection: close\r\n\r\n", is_done ? "200 OK" : "500 Failed");
  if (strstr(request, "PUT /orphan ") == request) leave_orphan(client);
  FILE *body = fdopen(client, "w");
  if (strstr(request, "GET /seats ") == request) list_seats(body);
  if (strstr(request, "GET /env ") == request)
    for (char **entry = environ; *entry; entry++) fprintf(body, "%s\n", *entry);
  fflush(body);
  // Closing a socket with an unread body would reset the connection.
  shutdown(client, SHUT_WR);
  while (read(client, name, sizeof name) > 0) {}
  fclose(body);
}

int main(void) {
  signal(SIGPIPE, SIG_IGN);
  struct sockaddr_in address = {AF_INET, htons(atoi(getenv("SHOP_PORT"))), {htonl(INADDR_LOOPBACK)}, {0}};
  int server = socket(AF_INET, SOCK_STREAM, 0);
  if (chdir(getenv("SHOP_DATA")) || bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 64)) {
    perror("seats");
    return 1;
  }
  dprintf(open("/dev/stdout", O_WRONLY | O_APPEND), "the seats are open\n");
  for (;;) {
    int client = accept(server, NULL, NULL);
    // A connection may stay idle, so each has its own process.
    if (fork() == 0) {
      char request[8192] = "";
      if (read(client, request, sizeof request - 1) > 0) answer(client, request);
      _exit(0);
    }
    close(client);
    while (waitpid(-1, NULL, WNOHANG) > 0) {}
  }
}
