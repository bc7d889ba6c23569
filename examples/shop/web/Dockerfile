FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3-aiohttp python3-asyncpg && rm -r /var/lib/apt/lists
COPY shop.py /shop.py
ARG VERSION=1
ENV VERSION=$VERSION
USER 65534:65534
ENTRYPOINT ["python3", "/shop.py"]
CMD ["web"]
