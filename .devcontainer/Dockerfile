FROM debian:13
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates git less make sudo
COPY install-deps /setup/scripts/
RUN /setup/scripts/install-deps build test && rm -r /setup
# The scripts install further packages with sudo when a command needs them.
RUN useradd --create-home --shell /bin/bash dev && echo 'dev ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/dev
ENV LANG=C.UTF-8
USER dev
